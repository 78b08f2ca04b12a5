// The text of `skiff describe`: indented fields and tables. Control characters are escaped, because
// the values come from the cluster's users and their containers.
//
// Threads: one at a time.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "api/json_value.h"

namespace skiff::cli {

class Description {
 public:
  using Rows = std::vector<std::vector<std::string>>;

  // Adds "Label: value". Further lines of the value are aligned with the first.
  void Field(int depth, absl::string_view label, absl::string_view value);
  // Adds a value of any shape under a label. Null and empty values are left out.
  void Tree(int depth, absl::string_view label, const api::JsonValue& value);
  // Adds the members of an object, with names such as restartCount written as "Restart Count".
  void Members(int depth, const api::JsonValue& object);
  // The first row is the header. A table without other rows is "<none>".
  void Table(absl::string_view label, const Rows& rows);

  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

// "KEY=VALUE" on a line each, or "<none>".
std::string PairLines(const api::JsonValue& map);

}  // namespace skiff::cli
