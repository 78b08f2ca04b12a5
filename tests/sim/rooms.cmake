# Whole clusters in virtual time: every room but the wire.
set(SKIFF_TEST_DEPS skiff_node skiff_controllers skiff_scheduler skiff_apiserver skiff_store
  skiff_raft skiff_runtime skiff_cluster)
# The simulations are a library, which the programs of tests.cmake share.
set(simulation ${sources})
list(FILTER simulation EXCLUDE REGEX "_test\\.cc$")
list(FILTER sources INCLUDE REGEX "_test\\.cc$")
add_library(skiff_simulation STATIC ${simulation} sim/storm/seeds.cc)
target_compile_options(skiff_simulation PRIVATE ${SKIFF_WARNINGS} $<$<CONFIG:Release>:-O1>)
target_include_directories(skiff_simulation PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(skiff_simulation PUBLIC ${SKIFF_TEST_DEPS})
skiff_use_pch(skiff_simulation)
skiff_unity(skiff_simulation)
set(SKIFF_TEST_DEPS skiff_simulation)
