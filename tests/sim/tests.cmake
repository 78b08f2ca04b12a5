# Storms by the thousand, of the store and of whole control planes: tests/sim/run.
add_executable(store_storm sim/storm/main.cc)
add_executable(cluster_storm sim/storm/cluster_main.cc)
foreach(storm store_storm cluster_storm)
  target_compile_options(${storm} PRIVATE ${SKIFF_WARNINGS})
  target_link_libraries(${storm} PRIVATE skiff_simulation)
  skiff_use_pch(${storm})
  skiff_cpp_test_program(${storm})
endforeach()
