skiff_room(dns DEPS skiff_client PkgConfig::ldns)
