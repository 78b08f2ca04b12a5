// Derives the steps that prepare a command from those of its container (Launch::program), for a
// command with its own user, working directory, environment or capabilities.
//
// Threads: any; the function is pure.
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "base/container_call.h"
#include "runtime/linux/user.h"

namespace skiff::runtime {

// `user` is the resolved `call.user`, if that is set. `all_capabilities` is the mask for
// `call.privileged`. The seccomp filter and no_new_privs stay.
std::string AdjustProgram(absl::string_view program, const ContainerCall& call,
                          const std::optional<User>& user, uint64_t all_capabilities);

}  // namespace skiff::runtime
