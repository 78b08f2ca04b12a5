skiff_room(blobs DEPS skiff_client skiff_config skiff_runtime)
