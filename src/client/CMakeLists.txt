skiff_room(client DIRS remote DEPS skiff_api skiff_http)
