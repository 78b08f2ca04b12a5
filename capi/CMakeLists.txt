# libskiff: the C interface and the C++ face over the whole house, as one shared library and as one
# static archive that carries every room.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_library(skiff_capi STATIC ${sources})
target_include_directories(skiff_capi PUBLIC ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
target_compile_definitions(skiff_capi PRIVATE SKIFF_VERSION="${PROJECT_VERSION}")
target_compile_options(skiff_capi PRIVATE ${SKIFF_WARNINGS})
target_link_libraries(skiff_capi PUBLIC skiff_cluster skiff_dashboard skiff_options)
skiff_unity(skiff_capi)

# The modules that define a symbol of exports.map.
set(exporting skiff_capi skiff_cluster skiff_operations skiff_server skiff_worker skiff_sdk)
get_property(modules GLOBAL PROPERTY SKIFF_MODULES)
set(rooms skiff_capi ${modules} skiff_pch skiff_proto skiff_head_bytes)

add_library(libskiff SHARED ${CMAKE_CURRENT_SOURCE_DIR}/../src/api/proto/pch.cc)
set_target_properties(libskiff PROPERTIES OUTPUT_NAME skiff VERSION ${PROJECT_VERSION} SOVERSION 0)
# Every entry point of skiff.h and skiff::Cluster, and nothing else.
target_link_options(libskiff PRIVATE -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map
  -Wl,--no-undefined)
# dlclose must not unload the library: its threads may be running, and Protobuf keeps pointers into
# it. Its static objects are not destroyed at exit either (src/base/exit_pause.cc).
target_link_options(libskiff PRIVATE -Wl,-z,nodelete)
foreach(function __cxa_atexit __cxa_thread_atexit)
  target_link_options(libskiff PRIVATE -Wl,--wrap=${function})
  list(APPEND renames --redefine-sym=${function}=__wrap_${function})
endforeach()
set_target_properties(libskiff PROPERTIES LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
target_link_libraries(libskiff PRIVATE -Wl,--whole-archive ${exporting} -Wl,--no-whole-archive)

set(script "CREATE ${CMAKE_BINARY_DIR}/libskiff.a\n")
foreach(room IN LISTS rooms)
  string(APPEND script "ADDLIB $<TARGET_FILE:${room}>\n")
endforeach()
string(APPEND script "SAVE\nEND\n")
file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/libskiff.mri CONTENT "${script}")
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/libskiff.a
  COMMAND ${CMAKE_AR} -M < ${CMAKE_CURRENT_BINARY_DIR}/libskiff.mri
  COMMAND ${CMAKE_OBJCOPY} ${renames} ${CMAKE_BINARY_DIR}/libskiff.a
  DEPENDS ${rooms} ${CMAKE_CURRENT_BINARY_DIR}/libskiff.mri
  COMMENT "Gathering every room in libskiff.a")
add_custom_target(libskiff_static ALL DEPENDS ${CMAKE_BINARY_DIR}/libskiff.a)
