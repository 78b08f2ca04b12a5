# tests/<room>/<file>_test.cc, discovered. One executable a room, one CTest entry a file.
# A room's folder may hold a rooms.cmake with further link libraries in SKIFF_TEST_DEPS.
# Sanitizers make everything slower; a test that hangs is still to be told from one that works.
set(SKIFF_TEST_TIMEOUT 120)
if(SKIFF_SANITIZE)
  set(SKIFF_TEST_TIMEOUT 900)
endif()
add_library(skiff_test_main STATIC main.cc)
target_compile_definitions(skiff_test_main PUBLIC CATCH_CONFIG_FAST_COMPILE)
file(GLOB rooms RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */*_test.cc)
list(TRANSFORM rooms REPLACE "/.*" "")
list(REMOVE_DUPLICATES rooms)
foreach(room IN LISTS rooms)
  file(GLOB sources CONFIGURE_DEPENDS ${room}/*.cc)
  set(SKIFF_TEST_DEPS)
  include(${room}/rooms.cmake OPTIONAL)
  add_executable(${room}_test ${sources})
  target_compile_options(${room}_test PRIVATE ${SKIFF_WARNINGS})
  # Test code compiles faster at -O1. -O0 could not use the precompiled header, and its copies of
  # inline functions would replace the optimized ones of the code under test.
  target_compile_options(${room}_test PRIVATE
    "$<$<AND:$<CONFIG:Release>,$<CXX_COMPILER_ID:GNU>>:-O1;-Wno-maybe-uninitialized>")
  target_compile_definitions(${room}_test PRIVATE SKIFF_SOURCE_DIR="${CMAKE_SOURCE_DIR}"
    SKIFF_BINARY_DIR="${CMAKE_BINARY_DIR}")
  target_include_directories(${room}_test PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${room}_test PRIVATE skiff_test_main ${SKIFF_TEST_DEPS})
  if(TARGET skiff_${room})
    target_link_libraries(${room}_test PRIVATE skiff_${room})
  endif()
  if(NOT room MATCHES "^(base|raft|http|runtime|network|lint)$")
    skiff_use_pch(${room}_test)
  endif()
  foreach(source IN LISTS sources)
    get_filename_component(file ${source} NAME_WE)
    if(file MATCHES "_test$")
      add_test(NAME ${room}/${file} COMMAND ${room}_test "[#${file}]" "-#"
        WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
      set_tests_properties(${room}/${file} PROPERTIES TIMEOUT ${SKIFF_TEST_TIMEOUT}
        SKIP_RETURN_CODE 77)
    endif()
  endforeach()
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

if(SKIFF_SANITIZE STREQUAL "thread")
  get_property(entries DIRECTORY PROPERTY TESTS)
  set_tests_properties(${entries} PROPERTIES ENVIRONMENT_MODIFICATION
    "TSAN_OPTIONS=set:suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp")
endif()
