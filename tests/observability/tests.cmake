# Pod logs and the kubelet's port, as add-ons use them. Needs root.
skiff_script_tests(observability SKIP_RETURN_CODE 77)
# Real add-ons in pods. The suite downloads them, so it is a target.
add_custom_target(observability_suite DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${CMAKE_BINARY_DIR})
