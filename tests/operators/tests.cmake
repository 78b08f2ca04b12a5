# An interpreter without the sanitizer cannot load a sanitized library.
if(NOT SKIFF_SANITIZE)
  skiff_script_tests(operators TIMEOUT 300)
  set_property(TEST operators/faults_test operators/plugin_test APPEND PROPERTY ENVIRONMENT
    SKIFF_LIBRARY=$<TARGET_FILE:libskiff>)
endif()
# The operators that use controller-runtime and kopf download them, so they are a target.
add_custom_target(operator_suite DEPENDS skiff libskiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${CMAKE_BINARY_DIR})
add_custom_target(published_controller_suite DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/published/run_suite.sh ${CMAKE_BINARY_DIR})
