skiff_room(blobs DIRS s3 DEPS skiff_client skiff_config skiff_runtime PkgConfig::expat)
