skiff_room(store DIRS etcd DEPS skiff_raft skiff_api skiff_grpc PkgConfig::rocksdb)

# etcd's messages. The headers of both sets of generated types exist once skiff_proto is built.
set(wire ${CMAKE_BINARY_DIR}/generated/store/etcd/wire.pb)
add_custom_command(
  OUTPUT ${wire}.cc ${wire}.h
  COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR}/src --cpp_out=${CMAKE_BINARY_DIR}/generated
          ${CMAKE_CURRENT_SOURCE_DIR}/etcd/wire.proto
  DEPENDS etcd/wire.proto
  COMMENT "Generating etcd's messages"
  VERBATIM)
add_custom_target(skiff_etcd_wire DEPENDS ${wire}.cc ${wire}.h)
add_dependencies(skiff_proto skiff_etcd_wire)
target_sources(skiff_store PRIVATE ${wire}.cc)
set_source_files_properties(${wire}.cc PROPERTIES
  COMPILE_OPTIONS -w SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
