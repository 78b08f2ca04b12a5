skiff_room(loops DEPS skiff_client skiff_http)
