skiff_room(docker_http NO_PCH DEPS skiff_api skiff_http PkgConfig::re2)
