skiff_script_tests(envtest SKIP_RETURN_CODE 77)
set_property(TEST envtest/assets_test APPEND PROPERTY ENVIRONMENT
  PYTHONPATH=${CMAKE_SOURCE_DIR}/bench)
# A Go operator's own suite. It downloads and compiles controller-runtime, so it is a target.
add_custom_target(envtest_suite DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${CMAKE_BINARY_DIR})
