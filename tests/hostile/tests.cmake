# Clients that mean harm, against `skiff dev` as a process: README.md.
if(NOT SKIFF_SANITIZE)
  skiff_script_tests(hostile PROCESSORS 2 TIMEOUT 300)
endif()
file(GLOB hostile_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*_test.py)
set(hostile_commands)
foreach(test IN LISTS hostile_tests)
  list(APPEND hostile_commands COMMAND ${CMAKE_COMMAND} -E env SKIFF_HOSTILE_LONG=1
    PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/bindings/python
    SKIFF_BINARY=$<TARGET_FILE:skiff> /usr/bin/python3 -B ${test})
endforeach()
add_custom_target(hostile_long ${hostile_commands} USES_TERMINAL VERBATIM)
