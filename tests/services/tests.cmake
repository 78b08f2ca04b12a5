# Services, egress and the overlay, with real pods in network namespaces. Needs root.
skiff_script_tests(services SKIP_RETURN_CODE 77)

# Pods that version 0.1 started survive an upgrade. This builds that version, so it is a target.
add_custom_target(upgrade_suite DEPENDS skiff libskiff USES_TERMINAL VERBATIM
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/upgrade_suite.sh ${CMAKE_BINARY_DIR})
