skiff_room(network DIRS balancer kernel policy proxy sockets vxlan wake DEPS skiff_client skiff_dns PkgConfig::libnl)
