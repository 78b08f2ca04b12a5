skiff_room(operations DIRS admin backups manifests recovery DEPS skiff_server PkgConfig::expat)
