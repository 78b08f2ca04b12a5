// Removes managedFields from compact JSON as it streams by. The page never reads them, and they are
// half of a list of pods.
//
// Threads: one at a time.
#pragma once

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

namespace skiff::dashboard {

class ManagedFieldsFilter {
 public:
  // Returns what remains of the next bytes. The input may be split anywhere. Nothing is held back
  // at the end of a complete JSON text.
  std::string Filter(absl::string_view input);

 private:
  void Copy(absl::string_view* input, std::string* out);
  void Skip(absl::string_view* input);

  size_t matched_ = 0;  // The bytes that are held back because they may begin the member.
  int depth_ = 0;       // Of brackets, while the member's value is skipped.
  bool in_string_ = false;
  bool escaped_ = false;
};

}  // namespace skiff::dashboard
