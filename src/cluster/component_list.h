// Owns components, starts them in the order in which they were added, and closes them in reverse.
//
// Threads: one at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/component.h"

namespace skiff::cluster {

// An entry without state, for a component that has work at a second place in the order. Each
// function is optional.
struct Step {
  std::function<absl::Status()> start = {};
  std::function<void()> interrupt = {};
  std::function<void()> stop = {};
};

class ComponentList {
 public:
  ComponentList() = default;
  ComponentList(const ComponentList&) = delete;
  ComponentList& operator=(const ComponentList&) = delete;
  // Destroys the components in reverse order. Call Stop first.
  ~ComponentList();

  // The result is valid as long as the list, also after Stop.
  template <typename T, typename... Arguments>
  T& Add(Arguments&&... arguments) {
    auto component = std::make_unique<T>(std::forward<Arguments>(arguments)...);
    T& added = *component;
    components_.push_back(std::move(component));
    return added;
  }
  Component& Add(Step step);

  // If a component fails, calls Stop with these arguments and returns that component's error.
  absl::Status Start(bool stop_pods, absl::Duration stop_timeout);

  // Closes the components whose Start was called, and returns the first error. They share one
  // deadline, `timeout` from now. A further call does nothing.
  absl::Status Stop(bool stop_pods, absl::Duration timeout);

 private:
  std::vector<std::unique_ptr<Component>> components_;
  size_t started_ = 0;
};

// The error of a call on a cluster that is closing or closed.
inline absl::Status ClosedError() { return absl::UnavailableError("the cluster is closed"); }

}  // namespace skiff::cluster
