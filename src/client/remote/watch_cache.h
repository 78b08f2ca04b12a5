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
  bool needs_replace() const { return needs_replace_; }

 private:
  absl::Status Store(const api::Object& object);
  absl::Status InvalidateOnError(absl::Status status);

  const api::ResourceInfo& resource_;
  const std::string dir_;
  bool needs_replace_ = false;
};

// Single objects that were read with Get, in a directory with a file for each.
class ObjectCache {
 public:
  // Keeps the `capacity` files that were stored or used last.
  ObjectCache(std::string dir, size_t capacity);

  // `key` is "NAMESPACE/NAME". Load returns null if there is no readable file; storing null removes
  // it.
  api::ObjectPtr Load(const api::ResourceInfo& resource, const std::string& key) const;
  absl::Status Store(const api::ResourceInfo& resource, const std::string& key,
                     const api::ObjectPtr& object);
  // Marks the object as used. Returns false if it has no file.
  bool Touch(const api::ResourceInfo& resource, const std::string& key);

 private:
  void RemoveLeastUsed();

  const std::string dir_;
  const size_t capacity_;
  std::map<std::string, uint64_t> last_uses_;  // By file name.
  uint64_t uses_ = 0;
};

}  // namespace skiff::client
