# The move from the Kubernetes v1.35 API to the current one: new behaviour, and stored objects.
skiff_script_tests(upgrade)

# Clusters of earlier releases are upgraded machine by machine. This builds those releases, so it is
# a target.
add_custom_target(rolling_upgrade_suite DEPENDS skiff USES_TERMINAL VERBATIM
  COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/rolling_suite.sh ${CMAKE_BINARY_DIR})
