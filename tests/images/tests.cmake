# Image files, layer stacks and registry pulls, through the real program. Needs root.
skiff_script_tests(images SKIP_RETURN_CODE 77 TIMEOUT 300)
add_executable(remote_job ${CMAKE_CURRENT_LIST_DIR}/remote_job.c)
target_compile_options(remote_job PRIVATE -Wall -Wextra ${SKIFF_WARNINGS_AS_ERRORS})
target_include_directories(remote_job PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(remote_job PRIVATE libskiff)
