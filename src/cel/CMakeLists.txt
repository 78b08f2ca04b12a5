skiff_room(cel DEPS skiff_api PkgConfig::re2)
