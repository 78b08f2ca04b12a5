skiff_room(worker DEPS skiff_node skiff_network skiff_dns skiff_ingress skiff_runtime)
