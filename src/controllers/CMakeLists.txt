skiff_room(controllers DEPS skiff_client DIRS autoscaling balancer node storage)
