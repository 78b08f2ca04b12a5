skiff_room(harness DEPS skiff_server skiff_extensions)
