skiff_room(base NO_PCH DEPS absl::status absl::statusor absl::strings absl::str_format absl::time
  absl::synchronization absl::flat_hash_map absl::flat_hash_set absl::btree absl::any_invocable
  absl::inlined_vector absl::span absl::cleanup PkgConfig::libuv prometheus-cpp::core spdlog::spdlog
  OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
