# The head: a static program, carried inside the library as bytes and started from memory.
add_executable(skiff_head clone.c guard.c head.c keep.c launcher.c log_file.c mount_list.c output.c pass.c pause.c
  pod_root.c pod_users.c record.c script.c shm.c tool.c userns.c)
target_sources(skiff_head PRIVATE exec_error.c hooks.c host_devices.c input_tree.c inputs.c run_limits.c)
target_sources(skiff_head PRIVATE init.c session.c session_clients.c session_command.c session_files.c
  session_control.c session_io.c session_pause.c session_pool.c session_port.c session_user.c)
set_target_properties(skiff_head PROPERTIES OUTPUT_NAME skiff-head POSITION_INDEPENDENT_CODE OFF)
target_compile_options(skiff_head PRIVATE -Os -Wall -Wextra ${SKIFF_WARNINGS_AS_ERRORS} -fno-sanitize=all)
target_link_options(skiff_head PRIVATE -static -s -fno-sanitize=all)
add_custom_command(
  OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo ".section .rodata" > ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo ".global skiff_head_begin" >> ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo ".hidden skiff_head_begin" >> ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo "skiff_head_begin: .incbin \"$<TARGET_FILE:skiff_head>\"" >> ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo ".global skiff_head_end" >> ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo ".hidden skiff_head_end" >> ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo "skiff_head_end: .byte 0" >> ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  COMMAND ${CMAKE_COMMAND} -E echo ".section .note.GNU-stack,\"\",%progbits" >> ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S
  DEPENDS skiff_head
  VERBATIM)
add_library(skiff_head_bytes STATIC ${CMAKE_CURRENT_BINARY_DIR}/head_bytes.S)
