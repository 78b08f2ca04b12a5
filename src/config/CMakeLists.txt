skiff_room(config DEPS skiff_api)
