# The Docker Engine API, with its real clients. The tests run real containers and need root.
skiff_script_tests(docker SKIP_RETURN_CODE 77 TIMEOUT 400)

add_custom_target(testcontainers_go DEPENDS skiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff>
    PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}
    /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/testcontainers_go.py)
