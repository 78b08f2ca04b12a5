// The XML body of an S3 response, parsed by Expat.
//
// Threads: any; immutable.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace skiff::blobs {

class S3Document {
 public:
  // Of a truncated or malformed body, keeps what precedes the fault. A DTD is such a fault.
  explicit S3Document(absl::string_view xml);

  // Returns whether the root element has this name and was read to its end.
  bool IsWhole(absl::string_view root) const;
  // Returns the text of each element of that name, at any depth, in the document's order.
  std::vector<std::string> All(absl::string_view name) const;
  // Returns the text of the first one, or "".
  std::string First(absl::string_view name) const;
  // Returns the keys or prefixes of a listing, which are URL-encoded if the listing says so.
  std::vector<std::string> ListedNames(absl::string_view name) const;

 private:
  struct Element {
    std::string name;
    std::string text;  // Without that of its children.
  };

  std::vector<Element> elements_;
  std::vector<size_t> open_;  // The indexes of the elements that have not ended.
};

}  // namespace skiff::blobs
