/* The protocol of a sandbox session, between a client and the pod's shim. C and C++ include it.
 *
 * A session is one byte stream. A frame is a type byte, a four-byte big-endian length and a
 * payload. Numbers in payloads are decimal. The client begins with a request, whose payload is a
 * list of KEY=VALUE words, each ended by a zero byte. An unknown key is an error. The response
 * begins with kFrameOk or kFrameFailure.
 *
 *   op=exec     arg... env... cwd user timeout(ms) stdin tty("COLUMNS ROWS") background
 *               kFrameOk has the ID of a background command. Output follows, and then kFrameExit.
 *   op=attach   id. As exec, beginning with the output that a background command has kept.
 *               With `name` in place of `background` or `id`, both are for a shared command. It
 *               outlives its clients, and serves one at a time: a client sends kFrameTurn, may send
 *               input and gets output once kFrameTurn has come back, and ends its turn with
 *               kFrameDataEnd. Output between turns is dropped. The name is in use (EADDRINUSE)
 *               until a client has been sent kFrameExit in its turn.
 *   op=lifetime timeout(ms, or 0 for none). Sets the time that a sandbox has left.
 *   op=usage    kFrameOk has "CPU_MICROSECONDS MEMORY_BYTES DISK_BYTES"; -1 is unknown.
 *   op=halt     mode. Kills every process of a sandbox but the first. With the mode "paused", it
 *               is ECANCELED unless the sandbox is paused.
 *   op=awake    kFailurePaused or kFailureHalted. After kFrameOk the session is as a new one, and
 *               the sandbox is neither paused nor stopped for being idle while it lasts.
 *   op=list     A kFrameEntry for each background command, then kFrameOk.
 *   op=connect  port. After kFrameOk the stream is the TCP connection, without frames.
 *   op=reserve  For a sandbox of a pool, which ends if the stream does before the next request.
 *     op=claim    Begins the sandbox's lifetime. After kFrameOk the session is as a new one.
 *   op=files    user. Further requests follow, each answered last by kFrameOk or kFrameFailure:
 *     op=stat     path. A kFrameEntry.
 *     op=readdir  path. A kFrameEntry for each file.
 *     op=read     path. A kFrameEntry, then kFrameData.
 *     op=write    path mode arg(the modification time, which older shims ignore). After a first
 *                 kFrameOk the client sends kFrameData and kFrameDataEnd.
 *     op=mkdir    path mode
 *     op=symlink  path target
 *     op=remove   path */
#ifndef SKIFF_SESSION_PROTOCOL_H
#define SKIFF_SESSION_PROTOCOL_H

enum {
  kFrameRequest = 'R',
  kFrameOk = 'S',
  kFrameFailure = 'F',   /* "ERRNO MESSAGE". A relay sends the errno 0 if it has no session. */
  kFrameData = 'D',      /* stdin, stdout or a file's content */
  kFrameErrorData = 'E', /* stderr */
  kFrameDataEnd = 'Z',
  kFrameCredit = 'C', /* How many bytes of stdin the command has taken. */
  kFrameLost = 'L',   /* How many bytes of output were dropped at this point. */
  kFrameResize = 'W', /* "COLUMNS ROWS" */
  kFrameSignal = 'K',
  kFrameTurn = 'T',
  kFrameExit = 'X', /* "CODE SIGNAL TIMED_OUT OOM_KILLED" */
  /* Of a command: "ID ENDED", the fields of kFrameExit, and the arguments.
   * Of a file: "MODE SIZE MTIME UID GID", the name, and a link's target.
   * A zero byte ends each of these parts. */
  kFrameEntry = 'N'
};

/* In place of an errno in kFrameFailure. */
enum { kFailurePaused = 1000, kFailureHalted = 1001 };

/* A cgroup below a sandbox's, which is frozen while the sandbox is paused. */
#define SKIFF_PAUSED_GROUP "skiff-paused"

enum {
  kFrameHeaderBytes = 5,
  kMaxRequestBytes = 4 << 20,
  kMaxPayloadBytes = 64 << 10, /* Of every frame but a request and a file's content. */
  /* A client sends at most this much stdin ahead of its credits. The shim can therefore always
   * read, and sees a signal or a hang-up although the command does not read. */
  kInputWindowBytes = 256 << 10,
  kLifetimeExitCode = 124, /* Of a sandbox's init process, when the lifetime has ended, */
  kUnclaimedExitCode = 123 /* and when it was in a pool and nobody has claimed it. */
};

#endif
