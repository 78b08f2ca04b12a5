add_subdirectory(linux/head)
skiff_room(runtime NO_PCH DIRS linux process fake image rootless
  DEPS skiff_base skiff_http skiff_head_bytes PkgConfig::libseccomp PkgConfig::libarchive simdjson::simdjson
       OpenSSL::Crypto PkgConfig::libisal PkgConfig::re2)
