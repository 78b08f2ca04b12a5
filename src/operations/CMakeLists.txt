skiff_room(operations DIRS admin backups idle manifests recovery DEPS skiff_blobs skiff_server)
