# Servers whose objects are in real etcd members, on loopback addresses. Needs no root.
add_executable(check_history etcd/checker/main.cc sim/linearizability.cc)
target_compile_options(check_history PRIVATE ${SKIFF_WARNINGS})
target_include_directories(check_history PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(check_history PRIVATE skiff_base)
skiff_script_tests(etcd ENVIRONMENT_MODIFICATION
  "PYTHONPATH=set:${CMAKE_CURRENT_SOURCE_DIR}/workers:${CMAKE_SOURCE_DIR}/bindings/python")
