// The objects of one watch, kept in a directory with a file for each.
//
// A change is written before the watcher sees it, so the directory is never older than what a
// killed process had acted on. Files are not synced: after a power failure a damaged cache is
// ignored, and no pod is running that it would have to protect.
//
// Threads: one at a time. Blocks on disk, briefly.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"

namespace skiff::client {

class WatchCache {
 public:
  using Objects = std::map<std::string, api::ObjectPtr>;  // By Informer::KeyOf.

  WatchCache(const api::ResourceInfo& resource, std::string dir)
      : resource_(resource), dir_(std::move(dir)) {}

  // Returns nothing unless the directory holds a complete, readable list.
  std::optional<Objects> Load() const;

  // After an error from either, Load returns nothing until Replace has succeeded.
  absl::Status Replace(const Objects& objects);
  absl::Status Apply(const WatchEvent& event);

 private:
  absl::Status Store(const api::Object& object);
  absl::Status InvalidateOnError(absl::Status status);

  const api::ResourceInfo& resource_;
  const std::string dir_;
};

// Single objects that were read with Get, in a directory with a file for each.
class ObjectCache {
 public:
  // Removes all but the `capacity` files that were stored last.
  ObjectCache(std::string dir, size_t capacity);

  // `key` is "NAMESPACE/NAME". Load returns null if there is no readable file; storing null removes
  // it.
  api::ObjectPtr Load(const api::ResourceInfo& resource, const std::string& key) const;
  absl::Status Store(const api::ResourceInfo& resource, const std::string& key,
                     const api::ObjectPtr& object);

 private:
  const std::string dir_;
};

}  // namespace skiff::client
