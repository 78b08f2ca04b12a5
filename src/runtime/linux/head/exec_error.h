/* Explains why execve failed. */
#ifndef SKIFF_HEAD_EXEC_ERROR_H
#define SKIFF_HEAD_EXEC_ERROR_H

#include <stddef.h>

/* Call after execve has failed for `path`. If the file exists and errno is ENOENT, the kernel did
 * not find its "#!" interpreter or its ELF loader: writes that to `problem` and returns 1.
 * Otherwise returns 0. Keeps errno. */
int report_missing_interpreter(const char* program, const char* path, char* problem, size_t size);

#endif
