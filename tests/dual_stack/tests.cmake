# Dual-stack and IPv6-only clusters. The tests with real pods need root.
skiff_script_tests(dual_stack SKIP_RETURN_CODE 77)

# Kubernetes' IPv6DualStack specs on two hosts. It shares the Go build of the conformance suite.
add_custom_target(dual_stack_suite DEPENDS skiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff> python3 -B
    ${CMAKE_CURRENT_LIST_DIR}/../conformance/conformance.py --dual-stack
    ${CMAKE_BINARY_DIR}/conformance)
