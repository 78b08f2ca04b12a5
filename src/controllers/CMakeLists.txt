skiff_room(controllers DEPS skiff_client DIRS autoscaling node storage)
