# What ordinary programs do to a library. SKIFF_LIBRARY and SKIFF_BINARY may name any build, and
# dist_check runs the tests on the packaged one. Sanitizers need large stacks and exit handlers.
add_executable(native_host ${CMAKE_CURRENT_LIST_DIR}/native_host.cc)
target_compile_options(native_host PRIVATE ${SKIFF_WARNINGS})
target_include_directories(native_host PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(native_host PRIVATE Threads::Threads ${CMAKE_DL_LIBS})
if(NOT SKIFF_SANITIZE)
  skiff_script_tests(host_program SKIP_RETURN_CODE 77 TIMEOUT 400)
  set_property(TEST host_program/hosts_test APPEND PROPERTY ENVIRONMENT
    SKIFF_LIBRARY=$<TARGET_FILE:libskiff> SKIFF_NATIVE_HOST=$<TARGET_FILE:native_host>)
endif()
