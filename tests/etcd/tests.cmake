# Servers whose objects are in real etcd members, on loopback addresses. Needs no root.
add_executable(check_history etcd/checker/main.cc sim/linearizability.cc)
target_compile_options(check_history PRIVATE ${SKIFF_WARNINGS})
target_include_directories(check_history PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(check_history PRIVATE skiff_base)
skiff_script_tests(etcd)
add_custom_target(etcd_storm DEPENDS skiff check_history USES_TERMINAL
  COMMAND ${CMAKE_COMMAND} -E env SKIFF_BINARY=$<TARGET_FILE:skiff>
    PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/bindings/python
    /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/etcd/linearizability_test.py 8)
