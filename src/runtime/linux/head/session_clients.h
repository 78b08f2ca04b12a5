/* The clients of one command of a session: the output that they have yet to get, and the input that
 * they have sent. Nothing here blocks. The process has one command, so the state is static. */
#ifndef SKIFF_SESSION_CLIENTS_H
#define SKIFF_SESSION_CLIENTS_H

#include <poll.h>
#include <stddef.h>

enum { kMaxClients = 16 };

/* Takes over a client's socket. The client gets all output that is kept. -1 if there is no room. */
int add_client(int fd);
int count_clients(void);
/* Whether every client has taken all output. */
int clients_caught_up(void);

/* From now on, clients take turns as session_protocol.h describes for a shared command. One that
 * asks for a turn is disconnected unless `admits` returns 1. */
void take_turns(int (*admits)(void));
/* Whether there is a client, other than those that are between turns. */
int has_active_client(void);
/* Gives a free turn to the client that has waited longest. Returns whether a client has it. */
int pass_turn(void);
/* Disconnects the clients that do not have the turn. */
void drop_waiting_clients(void);

/* Clients get nothing before the first frame, and are disconnected after the last. A failure is the
 * only frame that they get. */
void set_first_frame(int type, const char* text);
void set_last_frame(const char* text);
/* Appends a frame of output, and drops the oldest ones beyond `kept_bytes`. */
void append_output(int type, const char* bytes, size_t size, size_t kept_bytes);

/* Returns the input that the command has not taken, and whether more may follow. */
const char* pending_input(size_t* size, int* ended);
void consume_input(size_t size);

/* Sends what can be sent, and fills kMaxClients entries of `waits`. */
void flush_clients(struct pollfd* waits);
/* Reads from the clients that are ready. `control` gets kFrameResize and kFrameSignal. */
void read_clients(const struct pollfd* waits, void (*control)(int type, const char* text));

#endif
