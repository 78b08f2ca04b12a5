skiff_room(dockerfile DEPS skiff_sdk)
