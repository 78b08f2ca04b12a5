skiff_room(network DIRS kernel policy proxy vxlan DEPS skiff_client PkgConfig::libnl)
