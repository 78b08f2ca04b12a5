# Metrics of real containers, read by kubectl and Prometheus. Needs root.
skiff_script_tests(metrics SKIP_RETURN_CODE 77)

# The same containers on a worker.
add_test(NAME metrics/containers_on_worker COMMAND /usr/bin/python3 -B containers_test.py
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/metrics)
set_tests_properties(metrics/containers_on_worker PROPERTIES TIMEOUT ${SKIFF_TEST_TIMEOUT}
  SKIP_RETURN_CODE 77 ENVIRONMENT "SKIFF_BINARY=$<TARGET_FILE:skiff>;SKIFF_TEST_ON_WORKER=1")
