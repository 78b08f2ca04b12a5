/* The script steps that give a container its input files and standard input. */
#ifndef SKIFF_HEAD_INPUTS_H
#define SKIFF_HEAD_INPUTS_H

#include <stddef.h>

/* Executes a step whose name begins with "input-". Returns 0, or -1 with the cause in `problem`. */
int execute_input_step(const char* op, char** words, int count, char* problem, size_t size);

/* Gives the current directory to the user of the step input-owner, if there was one. It is for a
 * working directory that was just created in a volume. Returns 0, or -1 with errno. */
int give_cwd_to_input_owner(void);

#endif
