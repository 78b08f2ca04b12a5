// The annotations that an Ingress has for ingress controllers. It remembers which ones were read
// and understood, and reports the others.
//
// Threads: one at a time.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/object.h"
#include "network/ingress/route_policy.h"

namespace skiff::network::ingress {

// What an Ingress asks for and does not get. It becomes a Warning event.
struct Problem {
  api::ObjectPtr ingress;
  std::string reason;
  std::string message;
};

// Names are those of ingress-nginx, without their prefix. An empty annotation counts as absent.
class AnnotationSet {
 public:
  explicit AnnotationSet(api::ObjectPtr ingress);

  // Calls `parse` if the annotation is present. Returns whether it is present and valid.
  bool Read(absl::string_view name, absl::FunctionRef<bool(absl::string_view value)> parse);
  bool ReadFlag(absl::string_view name, bool* out);
  bool ReadNumber(absl::string_view name, uint32_t* out);
  bool ReadText(absl::string_view name, std::string* out);  // Without control characters.
  bool ReadToken(absl::string_view name, std::string* out);
  bool ReadTemplate(absl::string_view name, TextTemplate* out);
  bool ReadRanges(absl::string_view name, std::vector<ClientRange>* out);

  // Adds a problem for each annotation that was not understood. Returns whether one of those may
  // restrict access.
  bool ReportRest(std::vector<Problem>* problems) const;
  // The annotations that may restrict access, understood or not, each as "KEY=VALUE". Sorted.
  std::vector<std::string> Restrictions() const;

 private:
  struct Entry {
    std::string value;
    std::optional<bool> valid;  // Unset: it was not read.
  };

  const api::ObjectPtr ingress_;
  std::map<std::string, Entry> entries_;  // By the whole key.
};

// Returns the items of a comma-separated list, without white space around them.
std::vector<std::string> SplitAnnotationList(absl::string_view text);

}  // namespace skiff::network::ingress
