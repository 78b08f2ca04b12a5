// The destinations that one pod was refused. The pod chooses them, so their number and their text
// are bounded.
//
// Threads: one at a time.
#pragma once

#include <cstdint>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "api/egress.h"

namespace skiff::network::egress {

class RefusalLog {
 public:
  static constexpr size_t kMaxEntries = 100;

  // Bytes of `destination` that no name or address has become "?".
  void Add(absl::string_view kind, absl::string_view destination, int64_t count, absl::Time time);
  void AddUnlisted(int64_t count) { report_.unlisted += count; }
  // Adds what an earlier process has reported.
  void Merge(const api::EgressReport& earlier);

  // Has only the members that concern refusals.
  const api::EgressReport& report() const { return report_; }

 private:
  api::EgressReport report_;
};

}  // namespace skiff::network::egress
