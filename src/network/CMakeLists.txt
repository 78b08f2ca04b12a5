skiff_room(network DIRS balancer kernel policy proxy vxlan DEPS skiff_client skiff_dns PkgConfig::libnl)
