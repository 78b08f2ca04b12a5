skiff_room(datadir DEPS skiff_network skiff_runtime)
