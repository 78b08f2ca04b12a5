# A machine from its manifests to its restore, with PostgreSQL and Chromium. Needs root.
skiff_script_tests(unattended SKIP_RETURN_CODE 77)
set_tests_properties(unattended/unattended_test PROPERTIES TIMEOUT 600)
set_property(TEST unattended/unattended_test APPEND PROPERTY ENVIRONMENT
  PYTHONPATH=${CMAKE_SOURCE_DIR}/examples/experiments)
