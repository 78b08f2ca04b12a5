// Copies of the C library's variables, for Debian's archives. Those are compiled for programs, and
// on x86-64 expect these variables in the same file as their code, which a shared library cannot
// offer. static_link.py renames the references.
//
// The libraries print only diagnostics to the streams. libuv reads the environment's address only
// in uv_spawn and uv_os_environ, which Skiff does not call. It changes, so its copy stays null.
#define _GNU_SOURCE
#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

#pragma GCC visibility push(hidden)
FILE* copy_of_stdin;
FILE* copy_of_stdout;
FILE* copy_of_stderr;
char** copy_of_environ;
struct in6_addr copy_of_in6addr_any = IN6ADDR_ANY_INIT;
#pragma GCC visibility pop

__attribute__((constructor(101))) static void CopyVariables(void) {
  copy_of_stdin = stdin;
  copy_of_stdout = stdout;
  copy_of_stderr = stderr;
}
