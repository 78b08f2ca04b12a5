skiff_room(streaming DEPS skiff_client skiff_http)
