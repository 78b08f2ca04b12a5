#include "docker/core/context.h"

#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/rng.h"

namespace skiff::docker {

absl::Time Now() { return SystemClock().Now(); }

std::string NewId() {
  Rng rng = Rng::FromSystem();
  std::string id;
  // The first 12 digits are a container's host name, which must not read as a number.
  while (id.find_first_of("abcdef") >= 12) {
    id.clear();
    for (int word = 0; word < 4; ++word)
      absl::StrAppend(&id, absl::Hex(rng.Next(), absl::kZeroPad16));
  }
  return id;
}

}  // namespace skiff::docker
