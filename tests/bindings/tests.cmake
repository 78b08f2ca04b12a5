# The tests of the Go and TypeScript packages download their dependencies, so they are a target.
add_custom_target(bindings_suite DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${CMAKE_BINARY_DIR})
