skiff_room(images DEPS skiff_sdk)
