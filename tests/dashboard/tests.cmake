# `skiff dashboard` over HTTP and in headless Chromium.
skiff_script_tests(dashboard SKIP_RETURN_CODE 77)
# A loaded machine slows Chromium.
set_tests_properties(dashboard/page_test dashboard/actions_test dashboard/pods_test
  PROPERTIES TIMEOUT 400)
# examples/autoscaling in the browser takes minutes, so it is no part of the suite.
add_custom_target(autoscaling_example
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff>
    PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}
    /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/autoscaling_example.py
  USES_TERMINAL VERBATIM)
add_dependencies(autoscaling_example skiff)
