skiff_room(controllers DEPS skiff_client DIRS autoscaling balancer ingress node pipeline queue sleep storage)
