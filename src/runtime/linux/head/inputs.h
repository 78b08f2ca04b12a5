/* The script steps that give a container its input files and standard input. */
#ifndef SKIFF_HEAD_INPUTS_H
#define SKIFF_HEAD_INPUTS_H

#include <stddef.h>

/* Executes a step whose name begins with "input-". Returns 0, or -1 with the cause in `problem`. */
int execute_input_step(const char* op, char** words, int count, char* problem, size_t size);

#endif
