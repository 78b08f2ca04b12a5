# Unity builds. Most of a file's compile time goes into the templates that its headers instantiate,
# and the files of a batch share that work. tools/unity_batches.py keeps files whose local names
# clash in different batches. It runs when CMake configures, so after an edit that causes a
# redefinition in a unity source, run `cmake build`.
find_program(SKIFF_PYTHON python3 HINTS /usr/bin REQUIRED)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tools/unity_batches.py)

# Compiles the C++ sources that the target has at the end of the configuration in batches.
function(skiff_unity target)
  if(SKIFF_UNITY)
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
    set_property(GLOBAL APPEND PROPERTY SKIFF_UNITY_TARGETS ${target})
  endif()
endfunction()

function(skiff_assign_unity_batches)
  get_property(targets GLOBAL PROPERTY SKIFF_UNITY_TARGETS)
  set(lines "")
  foreach(target IN LISTS targets)
    get_target_property(sources ${target} SOURCES)
    get_target_property(directory ${target} SOURCE_DIR)
    list(FILTER sources INCLUDE REGEX "\\.cc$")
    list(FILTER sources EXCLUDE REGEX "\\.pb\\.cc$")
    list(TRANSFORM sources PREPEND ${directory}/ REGEX "^[^/]")
    if(sources)
      # A batch of this size takes about 1.5 GB to compile.
      string(APPEND lines "${target};24;${sources}\n")
    endif()
  endforeach()
  file(WRITE ${CMAKE_BINARY_DIR}/unity_targets.txt "${lines}")
  execute_process(
    COMMAND ${SKIFF_PYTHON} -B ${CMAKE_SOURCE_DIR}/tools/unity_batches.py
      ${CMAKE_BINARY_DIR}/unity_targets.txt
    OUTPUT_VARIABLE assignments COMMAND_ERROR_IS_FATAL ANY)
  cmake_language(EVAL CODE "${assignments}")
endfunction()
cmake_language(DEFER CALL skiff_assign_unity_batches)

# More compilers than cores gain nothing, and each needs 2 GB at most.
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
cmake_host_system_information(RESULT megabytes QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR compilers "(${megabytes} + 500) / 2000")
if(compilers GREATER cores)
  set(compilers ${cores})
elseif(compilers LESS 1)
  set(compilers 1)
endif()
set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE compilers)
