# Extended resources with device files, in real containers. Needs root.
skiff_script_tests(devices SKIP_RETURN_CODE 77)
# Kubernetes' sample device plugin. It downloads and compiles Go modules, so it is a target.
add_custom_target(sample_device_plugin_suite DEPENDS skiff USES_TERMINAL
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/run_sample_plugin.sh ${CMAKE_BINARY_DIR})
