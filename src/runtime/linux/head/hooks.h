/* The script steps that run OCI hooks. */
#ifndef SKIFF_HEAD_HOOKS_H
#define SKIFF_HEAD_HOOKS_H

#include <stddef.h>

/* Executes a step whose name begins with "hook-". `words` has room for one more entry. Returns 0,
 * or -1 with the cause in `problem`. */
int execute_hook_step(const char* op, char** words, int count, char* problem, size_t size);

#endif
