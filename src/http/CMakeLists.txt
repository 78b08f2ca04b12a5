skiff_room(http NO_PCH DEPS skiff_base PkgConfig::libuv PkgConfig::libnghttp2 PkgConfig::libisal
           PkgConfig::libcurl ZLIB::ZLIB wslay::wslay)
