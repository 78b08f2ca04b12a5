// The parts of the daemon, in the order in which they start. A part's constructor takes the Context
// and the earlier parts that it uses. A new part is one more line.
//
// Threads: as Part.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "docker/core/context.h"

namespace skiff::docker {

class PartList {
 public:
  PartList() = default;
  ~PartList() {
    while (!parts_.empty()) parts_.pop_back();
  }

  template <typename T, typename... Args>
  T& Add(Args&&... args) {
    parts_.push_back(std::make_unique<T>(std::forward<Args>(args)...));
    return static_cast<T&>(*parts_.back());
  }
  const std::vector<std::unique_ptr<Part>>& all() const { return parts_; }

 private:
  std::vector<std::unique_ptr<Part>> parts_;
};

// `context` outlives the parts.
void AddParts(const Context& context, PartList* parts);

}  // namespace skiff::docker
