# The generated C++ types, in a target of their own so that nothing else waits for it.
file(GLOB_RECURSE protos RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.proto)
set(generated_dir ${CMAKE_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated_dir})
set(generated)
set(headers)
set(inputs)
foreach(proto IN LISTS protos)
  string(REGEX REPLACE "\\.proto$" "" stem ${proto})
  list(APPEND generated ${generated_dir}/${stem}.pb.cc)
  list(APPEND headers ${generated_dir}/${stem}.pb.h)
  list(APPEND inputs ${CMAKE_CURRENT_SOURCE_DIR}/${proto})
endforeach()
add_custom_command(
  OUTPUT ${generated} ${headers}
  COMMAND protobuf::protoc -I${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${generated_dir} ${protos}
  DEPENDS ${inputs}
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  COMMENT "Generating the API types"
  VERBATIM)
add_library(skiff_proto STATIC ${generated})
target_include_directories(skiff_proto SYSTEM PUBLIC ${generated_dir})
target_link_libraries(skiff_proto PUBLIC protobuf::libprotobuf)
target_compile_options(
  skiff_proto PRIVATE $<IF:$<CONFIG:Debug>,-O0,-O1> -w
                      "SHELL:-include ${CMAKE_CURRENT_SOURCE_DIR}/known_descriptors.h")

# core/v1 is one half of the work, and one batch of all other groups the other half. Each generated
# file has two static arrays of the same names, which get the file's unique suffix.
if(SKIFF_UNITY)
  set(small ${generated})
  list(FILTER small EXCLUDE REGEX "/api/core/v1/")
  set_source_files_properties(${small} PROPERTIES UNITY_GROUP small)
  set_target_properties(skiff_proto PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP
    UNITY_BUILD_UNIQUE_ID SKIFF_PROTO_FILE
    UNITY_BUILD_CODE_BEFORE_INCLUDE "#include \"${CMAKE_CURRENT_SOURCE_DIR}/unique_names.h\"")
endif()

# Protobuf's checks of its own work: of what they find they only write a line, and every string that is
# written is read for it.
target_compile_definitions(skiff_proto PRIVATE $<$<NOT:$<CONFIG:Debug>>:NDEBUG>)

add_library(skiff_pch STATIC pch.cc)
target_include_directories(skiff_pch PUBLIC ${CMAKE_SOURCE_DIR}/src)
target_compile_options(skiff_pch PRIVATE ${SKIFF_WARNINGS})
target_link_libraries(skiff_pch PUBLIC skiff_proto skiff_base)
target_precompile_headers(skiff_pch PRIVATE pch.h)
