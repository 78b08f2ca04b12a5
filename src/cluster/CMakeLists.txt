skiff_room(cluster DEPS skiff_harness skiff_operations)
