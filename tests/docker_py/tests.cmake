# docker-py's own integration tests. They are downloaded, need root and take several minutes.
add_custom_target(docker_py_suite DEPENDS skiff USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff>
    sh ${CMAKE_CURRENT_LIST_DIR}/run_suite.sh ${CMAKE_BINARY_DIR})
