// A file for each pod with the rules that are in force. A new process reconnects running pods
// before it has seen their objects, and may have to program a new namespace first. The files are
// not synced, because no pod outlives the kernel.
//
// Threads: one at a time. Calls block on disk, briefly.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "api/egress.h"

namespace skiff::network::egress {

class RuleRecords {
 public:
  explicit RuleRecords(std::string dir) : dir_(std::move(dir)) {}

  // The directory exists as long as the node may have a table.
  bool Exists() const;
  absl::Status Create() const;
  void RemoveIfEmpty() const;

  // By pod UID. A damaged record allows nothing.
  absl::StatusOr<std::map<std::string, api::EgressRules>> Read() const;
  // On a full disk, it leaves an empty record.
  absl::Status Write(const std::string& uid, const api::EgressRules& rules) const;
  void Remove(const std::string& uid) const;

 private:
  const std::string dir_;
};

}  // namespace skiff::network::egress
