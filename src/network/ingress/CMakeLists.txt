skiff_room(ingress DEPS skiff_client skiff_http skiff_network PkgConfig::libcrypt PkgConfig::re2)
