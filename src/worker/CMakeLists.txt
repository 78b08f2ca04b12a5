skiff_room(worker DIRS nodes remote
  DEPS skiff_sdk skiff_datadir skiff_node skiff_network skiff_dns skiff_ingress skiff_runtime
    skiff_egress skiff_streaming)
