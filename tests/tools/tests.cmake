# The scripts of tools/ and tests/run.sh.
skiff_script_tests(tools SKIP_RETURN_CODE 77)
set_property(TEST tools/lint_test APPEND PROPERTY ENVIRONMENT
  PYTHONPATH=${CMAKE_SOURCE_DIR}/tools/lint)
