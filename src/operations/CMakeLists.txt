skiff_room(operations DIRS admin backups manifests recovery DEPS skiff_blobs skiff_server)
