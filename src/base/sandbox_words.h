// The reserved commands that a pod's shim runs itself, in place of a program of the image.
#pragma once

#include <string>
#include <vector>

namespace skiff {

// As a container's command, followed by a lifetime in seconds (0: none): a first process that only
// waits.
inline constexpr char kSandboxInitWord[] = "skiff:init";
// As the command of an exec, followed by the pod's UID: a session in the protocol of
// runtime/linux/head/session_protocol.h, on stdin and stdout.
inline constexpr char kSandboxSessionWord[] = "skiff:session";

inline bool IsSandboxInit(const std::vector<std::string>& command) {
  return command.size() == 2 && command[0] == kSandboxInitWord;
}

inline bool IsSandboxSession(const std::vector<std::string>& command) {
  return command.size() == 2 && command[0] == kSandboxSessionWord;
}

}  // namespace skiff
