skiff_room(egress DEPS skiff_dns skiff_ingress skiff_network)
