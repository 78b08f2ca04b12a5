# Sanitizers lay their shadow where user-mode-linux has its own memory: they cannot run under it.
if(NOT SKIFF_SANITIZE)
  foreach(script pure_v2 rootless_v2)
    add_test(NAME linux/${script} COMMAND sh ${CMAKE_CURRENT_LIST_DIR}/boot.sh ${CMAKE_BINARY_DIR}
      ${CMAKE_CURRENT_LIST_DIR}/${script}.sh)
    set_tests_properties(linux/${script} PROPERTIES TIMEOUT 400 SKIP_RETURN_CODE 77)
  endforeach()
  set_tests_properties(linux/pure_v2 PROPERTIES FIXTURES_REQUIRED cpp_test_programs)
endif()
