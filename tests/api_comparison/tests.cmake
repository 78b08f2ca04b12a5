skiff_script_tests(api_comparison)
# The comparison with a real kube-apiserver downloads that program, so it is a target.
add_custom_target(api_comparison_suite DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${CMAKE_BINARY_DIR})
add_custom_target(sdk_suite_kubernetes DEPENDS skiff cluster_test USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${CMAKE_BINARY_DIR} --sdk)
