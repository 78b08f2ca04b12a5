skiff_room(network DIRS kernel proxy vxlan DEPS skiff_client PkgConfig::libnl)
