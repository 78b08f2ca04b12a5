cmake_minimum_required(VERSION 3.25)
file(STRINGS version.txt version)  # The only place with the version; the packages read it too.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS version.txt)
project(skiff VERSION ${version} LANGUAGES C CXX ASM)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)  # GNU mode defines the macro `linux`, which breaks generated names.
set(CMAKE_C_STANDARD 11)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
set(CMAKE_CXX_FLAGS_RELEASE "-O2")  # Assertions of invariants stay on: no NDEBUG.
set(CMAKE_C_FLAGS_RELEASE "-O2")

option(SKIFF_TESTS "Build the tests" ON)
option(SKIFF_BENCH "Build skiff-bench" ON)
option(SKIFF_UNITY "Compile the files of a target in batches (cmake/SkiffUnity.cmake)" ON)
set(SKIFF_SANITIZE "" CACHE STRING "Sanitizers to build with: address,undefined or thread")
option(SKIFF_FUZZ "Have skiff_fuzz told which way an input takes; no other program links" OFF)

# CI builds on Debian 12. Other compilers and headers have warnings that nobody has seen yet.
cmake_host_system_information(RESULT system QUERY DISTRIB_ID DISTRIB_VERSION_ID)
string(COMPARE EQUAL "${system}" "debian;12" is_reference_system)
option(SKIFF_WERROR "Treat compiler warnings as errors" ${is_reference_system})
set(SKIFF_WARNINGS_AS_ERRORS "")
if(SKIFF_WERROR)
  set(SKIFF_WARNINGS_AS_ERRORS -Werror)
endif()

find_program(CCACHE ccache)
if(CCACHE)
  # The sloppiness and the flag let it keep what uses a precompiled header (ccache's manual, "Precompiled
  # headers").
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
  add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fpch-preprocess>)
endif()
find_program(MOLD mold)
if(MOLD AND NOT CMAKE_CROSSCOMPILING)  # A cross compiler looks for the linker under another name.
  # As other linkers do by default, keep start-up and cold code apart, so that less is resident.
  add_link_options(-fuse-ld=mold LINKER:-z,keep-text-section-prefix)
endif()
if(SKIFF_SANITIZE)
  add_compile_options(-fsanitize=${SKIFF_SANITIZE} -fno-omit-frame-pointer -g1)
  add_link_options(-fsanitize=${SKIFF_SANITIZE})
  if(SKIFF_SANITIZE STREQUAL "thread")
    # Protobuf's headers lay their classes out anew for it; Debian's library knows nothing of that.
    add_compile_options(-U__SANITIZE_THREAD__)
    # Otherwise libstdc++ releases a shared_ptr in a way that the sanitizer reports as a race.
    add_compile_definitions(_GLIBCXX_TSAN=1)
  endif()
endif()
if(SKIFF_FUZZ)
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-fsanitize-coverage=trace-pc>)  # The head is C.
endif()

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(SkiffDependencies)
include(SkiffUnity)
include(SkiffRoom)

enable_testing()
add_subdirectory(src)
add_subdirectory(capi)
if(SKIFF_TESTS)
  add_subdirectory(tests)
endif()
if(SKIFF_BENCH)
  add_subdirectory(bench)
endif()
include(SkiffInstall)
include(SkiffWheel)
include(SkiffSite)
include(SkiffDist)
