// The way to a pod's head and to the keepers that are its children (head/): the program, carried in
// this library as bytes, and messages over unix sockets.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

// The program in memory, sealed: what runs from it, in a container too, cannot change it.
absl::StatusOr<UniqueFd> LoadHead();

// Starts the program with these words, its output going to `out`, and waits for this first process,
// which leaves another behind. Returns its exit code. `in` is its standard input; -1 is /dev/null.
absl::StatusOr<int> RunHead(const UniqueFd& program, const std::vector<std::string>& words,
                            const UniqueFd& out, int in = -1);

// The same for another program, such as mke2fs. RunHead returns 0 if the host has reaped the
// process; this function always returns the real exit code.
absl::StatusOr<int> RunHostTool(const UniqueFd& program, std::vector<std::string> words,
                                const UniqueFd& out, int in);

// Tells the head of the pod directory `dir` to do something, in the words of head/head.c; `given`
// are descriptors that it needs for it; what comes back goes to `returned`, if there is any.
// Returns its answer. kUnavailable: it went away; kDeadlineExceeded: it takes longer than `longest`
// to listen or to answer, and may yet do it.
absl::StatusOr<std::string> OrderHead(const std::string& dir, const std::vector<std::string>& words,
                                      absl::Duration longest, const std::vector<int>& given = {},
                                      UniqueFd* returned = nullptr);

// The answer of a head that an earlier version of the library started, and that has no such order.
inline constexpr absl::string_view kUnknownOrder = "err an order that this head does not know";
// Does what the order "enter" does, and answers as the head would, in a process of its own: for a
// pod whose head does not know it.
absl::StatusOr<std::string> EnterWithoutHead(const UniqueFd& program,
                                             const std::vector<int>& given);

// Sends one message with descriptors, which stay the caller's. Returns as sendmsg(2).
ssize_t SendWith(const UniqueFd& socket, std::string text, const std::vector<int>& given);

struct HeadMessage {
  std::string text;   // Empty: whoever would speak is gone,
  bool late = false;  // or has said nothing in the time that was set.
  UniqueFd passed;
};
// Nobody waits longer for this socket from now on; 1 ms at least.
void LimitWaits(const UniqueFd& socket, absl::Duration longest);
// Waits for what the head or a keeper (head/keep.c) says.
HeadMessage Hear(const UniqueFd& socket);

}  // namespace skiff::runtime
