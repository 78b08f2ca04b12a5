#include "runtime/signals.h"

#include <signal.h>
#include <string.h>

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"

namespace skiff::runtime {
namespace {

// `offset` is "", "+3" or "-4".
std::optional<int> RealTimeSignal(int base, absl::string_view offset) {
  int distance = 0;
  if (!offset.empty() && !absl::SimpleAtoi(offset, &distance)) return std::nullopt;
  if (distance < SIGRTMIN - base || distance > SIGRTMAX - base) return std::nullopt;
  return base + distance;
}

}  // namespace

std::optional<int> ParseSignal(absl::string_view text) {
  if (int number = 0; absl::SimpleAtoi(text, &number)) {
    return number > 0 && number <= SIGRTMAX ? std::optional(number) : std::nullopt;
  }
  const std::string upper = absl::AsciiStrToUpper(text);
  absl::string_view name = absl::StripPrefix(upper, "SIG");
  if (absl::ConsumePrefix(&name, "RTMIN")) return RealTimeSignal(SIGRTMIN, name);
  if (absl::ConsumePrefix(&name, "RTMAX")) return RealTimeSignal(SIGRTMAX, name);
  if (name == "IO") return SIGIO;
  if (name == "IOT") return SIGABRT;
  if (name == "CLD") return SIGCHLD;
  for (int number = 1; number < SIGRTMIN; ++number) {
    const char* known = sigabbrev_np(number);
    if (known != nullptr && name == known) return number;
  }
  return std::nullopt;
}

}  // namespace skiff::runtime
