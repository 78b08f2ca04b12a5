# `skiff exec` and `skiff cp` with real containers. Needs root. The Python and C interfaces of
# sandboxes are tested in tests/python and tests/capi.
skiff_script_tests(sandboxes SKIP_RETURN_CODE 77)

# Two outside suites from PyPI, a download of several hundred megabytes: `ninja sandbox_suites`.
add_custom_target(sandbox_suites DEPENDS libskiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_LIBRARY=$<TARGET_FILE:libskiff>
    sh ${CMAKE_CURRENT_LIST_DIR}/suites/run.sh ${CMAKE_BINARY_DIR}/sandbox-suites)
