skiff_room(node DEPS skiff_network skiff_runtime skiff_client PkgConfig::libnghttp2)
target_compile_definitions(skiff_node PRIVATE SKIFF_VERSION="${PROJECT_VERSION}")
