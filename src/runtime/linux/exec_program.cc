#include "runtime/linux/exec_program.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/linux/script.h"

namespace skiff::runtime {
namespace {

using StepWords = std::vector<std::string>;

// The inverse of Script::bytes().
std::vector<StepWords> ParseSteps(absl::string_view bytes) {
  const auto number = [&bytes] {
    uint32_t value = 0;
    std::memcpy(&value, bytes.data(), std::min(sizeof value, bytes.size()));
    bytes.remove_prefix(std::min(sizeof value, bytes.size()));
    return size_t{value};
  };
  std::vector<StepWords> steps;
  while (!bytes.empty()) {
    StepWords words;
    for (size_t count = number(); count > 0 && !bytes.empty(); --count) {
      const size_t size = number();
      words.emplace_back(bytes.substr(0, size));
      bytes.remove_prefix(std::min(size + 1, bytes.size()));
    }
    if (!words.empty()) steps.push_back(std::move(words));
  }
  return steps;
}

}  // namespace

std::string AdjustProgram(absl::string_view program, const ContainerCall& call,
                          const std::optional<User>& user, uint64_t all_capabilities) {
  std::vector<StepWords> steps = ParseSteps(program);
  // Without root and without subordinate IDs, a nested user namespace gives the user its ID.
  const bool has_one_id = std::none_of(steps.begin(), steps.end(),
                                       [](const StepWords& step) { return step[0] == "user"; });
  Script script;
  for (StepWords& step : steps) {
    const std::string op = step[0];
    if (op == "only-user" && user) continue;
    // Unlike "cwd", the step "cd" does not create the directory.
    if (op == "cwd" && !call.path.empty()) step = {"cd", call.path};
    if ((op == "bounding" || op == "caps") && call.privileged) {
      step = {op, absl::StrCat(all_capabilities)};
    }
    if (op == "user" && user) {
      step = {op, absl::StrCat(user->uid), absl::StrCat(user->gid)};
      for (const int64_t group : user->groups) step.push_back(absl::StrCat(group));
    }
    script.Step(step);
    if (op == "cwd" && user && has_one_id && (user->uid != 0 || user->gid != 0)) {
      script.Step({"only-user", absl::StrCat(user->uid), absl::StrCat(user->gid)});
    }
  }
  if (call.process.tty) script.Step({"setenv", "TERM=xterm"});
  if (user) script.Step({"setenv", "HOME=" + user->home});
  for (const std::string& variable : call.env) script.Step({"setenv", variable});
  return script.bytes();
}

}  // namespace skiff::runtime
