# Every decoder against inputs that nobody means: tests/fuzz/README.md.
add_executable(skiff_fuzz fuzz/main.cc fuzz/codecs.cc fuzz/coverage.cc fuzz/patches.cc
  fuzz/streams.cc fuzz/texts.cc)
target_compile_options(skiff_fuzz PRIVATE ${SKIFF_WARNINGS})
target_compile_definitions(skiff_fuzz PRIVATE SKIFF_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
if(SKIFF_SANITIZE)
  target_compile_definitions(skiff_fuzz PRIVATE SKIFF_SANITIZED)
endif()
target_include_directories(skiff_fuzz PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(skiff_fuzz PRIVATE skiff_cluster)
skiff_use_pch(skiff_fuzz)
add_test(NAME fuzz/short COMMAND skiff_fuzz 500 1 WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
set_tests_properties(fuzz/short PROPERTIES TIMEOUT ${SKIFF_TEST_TIMEOUT})
skiff_cpp_test_program(skiff_fuzz fuzz/short)
