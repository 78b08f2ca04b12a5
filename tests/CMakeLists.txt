# tests/<room>/<file>_test.cc, discovered. One executable a room, one CTest entry a file.
# A room's folder may hold a rooms.cmake with further link libraries in SKIFF_TEST_DEPS.
# Sanitizers make everything slower; a test that hangs is still to be told from one that works.
set(SKIFF_TEST_TIMEOUT 120)
if(SKIFF_SANITIZE)
  set(SKIFF_TEST_TIMEOUT 900)
endif()

# Test code compiles fastest at -Og; -O0 could not use the precompiled header. A linker keeps the
# first copy of an inline function, so the optimized libraries go first where the linker allows it.
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Og -Wno-maybe-uninitialized)
endif()
if(MOLD)
  string(REGEX REPLACE "<OBJECTS>(.*)$" "\\1 <OBJECTS>" CMAKE_CXX_LINK_EXECUTABLE
    "${CMAKE_CXX_LINK_EXECUTABLE}")
endif()

# `ctest -C Full`, as tests/run.sh calls it, builds the programs of the C++ tests and runs the
# linters while the script tests, which mostly wait, are running. Those need only the target
# script_test_programs.
add_custom_target(cpp_test_programs)
add_test(NAME build/cpp_test_programs CONFIGURATIONS Full
  COMMAND nice -n 19 ${CMAKE_COMMAND} --build ${CMAKE_BINARY_DIR} --target cpp_test_programs)
set_tests_properties(build/cpp_test_programs PROPERTIES FIXTURES_SETUP cpp_test_programs
  TIMEOUT 7200 COST 10000)
add_test(NAME lint/new_code CONFIGURATIONS Full
  COMMAND nice -n 19 /usr/bin/python3 -B ${CMAKE_SOURCE_DIR}/tools/lint/run.py
    --build ${CMAKE_BINARY_DIR})
set_tests_properties(lint/new_code PROPERTIES DEPENDS build/cpp_test_programs TIMEOUT 7200
  COST 10000)

# Makes TARGET one of those programs. The further arguments are the tests that run it.
function(skiff_cpp_test_program target)
  add_dependencies(cpp_test_programs ${target})
  set_property(GLOBAL APPEND PROPERTY SKIFF_CPP_TEST_PROGRAMS ${target})
  set_property(TEST ${ARGN} PROPERTY FIXTURES_REQUIRED cpp_test_programs)
  skiff_unity(${target})
endfunction()

add_library(skiff_test_main STATIC main.cc)
target_compile_definitions(skiff_test_main PUBLIC CATCH_CONFIG_FAST_COMPILE)
find_package(Catch2 3 QUIET)
if(Catch2_FOUND)
  target_include_directories(skiff_test_main PUBLIC catch2_v3)
  target_link_libraries(skiff_test_main PUBLIC Catch2::Catch2WithMain)
endif()
file(GLOB rooms RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */*_test.cc)
list(TRANSFORM rooms REPLACE "/.*" "")
list(REMOVE_DUPLICATES rooms)
foreach(room IN LISTS rooms)
  file(GLOB sources CONFIGURE_DEPENDS ${room}/*.cc)
  set(SKIFF_TEST_DEPS)
  set(entries)
  include(${room}/rooms.cmake OPTIONAL)
  add_executable(${room}_test ${sources})
  target_compile_options(${room}_test PRIVATE ${SKIFF_WARNINGS})
  target_compile_definitions(${room}_test PRIVATE SKIFF_SOURCE_DIR="${CMAKE_SOURCE_DIR}"
    SKIFF_BINARY_DIR="${CMAKE_BINARY_DIR}")
  target_include_directories(${room}_test PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${room}_test PRIVATE skiff_test_main ${SKIFF_TEST_DEPS})
  if(TARGET skiff_${room})
    target_link_libraries(${room}_test PRIVATE skiff_${room})
  endif()
  if(NOT room MATCHES "^(base|raft|http|grpc|runtime|network|lint)$")
    skiff_use_pch(${room}_test)
  endif()
  foreach(source IN LISTS sources)
    get_filename_component(file ${source} NAME_WE)
    if(file MATCHES "_test$")
      add_test(NAME ${room}/${file} COMMAND ${room}_test "[#${file}]" "-#"
        WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
      set_tests_properties(${room}/${file} PROPERTIES TIMEOUT ${SKIFF_TEST_TIMEOUT}
        SKIP_RETURN_CODE 77)
      list(APPEND entries ${room}/${file})
    endif()
  endforeach()
  skiff_cpp_test_program(${room}_test ${entries})
endforeach()

# Four hundred starts, each with a dozen syncs: minutes on a disk that is shared.
set_tests_properties(store/crash_test PROPERTIES TIMEOUT 400)

# tests/lint/<rule>_lint.py: what the house asks of every file.
file(GLOB rules CONFIGURE_DEPENDS lint/*_lint.py)
foreach(rule IN LISTS rules)
  get_filename_component(name ${rule} NAME_WE)
  add_test(NAME lint/${name} COMMAND /usr/bin/python3 -B ${rule})
  set_tests_properties(lint/${name} PROPERTIES TIMEOUT 120 SKIP_RETURN_CODE 77)
endforeach()

# tests/FOLDER/*_test.py run the program. Further arguments are properties of these tests.
function(skiff_script_tests folder)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.py)
  foreach(source IN LISTS sources)
    get_filename_component(file ${source} NAME_WE)
    add_test(NAME ${folder}/${file} COMMAND /usr/bin/python3 -B ${source}
      WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${folder})
    set_tests_properties(${folder}/${file} PROPERTIES TIMEOUT ${SKIFF_TEST_TIMEOUT}
      ENVIRONMENT "SKIFF_BINARY=$<TARGET_FILE:skiff>" ${ARGN})
  endforeach()
endfunction()

# A folder whose tests are not Catch2 programs says in its tests.cmake how its files become entries.
file(GLOB folders CONFIGURE_DEPENDS */tests.cmake)
foreach(folder IN LISTS folders)
  include(${folder})
endforeach()

add_custom_target(script_test_programs DEPENDS skiff libskiff libskiff_static)
get_property(targets DIRECTORY PROPERTY BUILDSYSTEM_TARGETS)
get_property(built_later GLOBAL PROPERTY SKIFF_CPP_TEST_PROGRAMS)
foreach(target IN LISTS targets)
  get_target_property(type ${target} TYPE)
  if(type STREQUAL EXECUTABLE AND NOT target IN_LIST built_later)
    add_dependencies(script_test_programs ${target})
  endif()
endforeach()

# Tests import tests/support and the package skiff, and find what tests/*/fetch.sh has installed.
get_property(entries DIRECTORY PROPERTY TESTS)
set_property(TEST ${entries} APPEND PROPERTY ENVIRONMENT_MODIFICATION
  PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/bindings/python
  PYTHONPATH=path_list_prepend:${CMAKE_CURRENT_SOURCE_DIR}
  PATH=path_list_prepend:${CMAKE_BINARY_DIR}/tools/bin)
# Most test pods run `sleep` as PID 1, which ignores SIGTERM for the whole grace period.
set_property(TEST ${entries} APPEND PROPERTY ENVIRONMENT_MODIFICATION SKIFF_STOP_TIMEOUT=set:5s)
if(SKIFF_SANITIZE STREQUAL "thread")
  set_property(TEST ${entries} APPEND PROPERTY ENVIRONMENT_MODIFICATION
    "TSAN_OPTIONS=set:suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp")
endif()
