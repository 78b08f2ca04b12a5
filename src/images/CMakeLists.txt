add_subdirectory(dockerfile)
skiff_room(images DEPS skiff_dockerfile skiff_sdk)
