skiff_room(node
           DIRS config containers csi devices eviction logs pause plugins pods probes stats status
                termination volumes
           DEPS skiff_blobs skiff_network skiff_runtime skiff_client skiff_config skiff_grpc)
target_compile_definitions(skiff_node PRIVATE SKIFF_VERSION="${PROJECT_VERSION}")

# The messages of the plugin protocols: DIR/NAME.proto becomes "node/DIR/NAME.pb.h". Include such a
# header only from this module's sources, not from a header that other modules include.
file(GLOB protos RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */*.proto)
foreach(proto IN LISTS protos)
  string(REGEX REPLACE "\\.proto$" ".pb" stem ${CMAKE_BINARY_DIR}/generated/node/${proto})
  add_custom_command(
    OUTPUT ${stem}.cc ${stem}.h
    COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR}/src --cpp_out=${CMAKE_BINARY_DIR}/generated
            ${CMAKE_CURRENT_SOURCE_DIR}/${proto}
    DEPENDS ${proto}
    COMMENT "Generating the messages of ${proto}"
    VERBATIM)
  target_sources(skiff_node PRIVATE ${stem}.cc ${stem}.h)
  set_source_files_properties(${stem}.cc PROPERTIES
    COMPILE_OPTIONS -w SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endforeach()
