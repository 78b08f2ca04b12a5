// The blobs of this process as one user reaches them: writing needs the right to create Secrets in
// the namespace, and reading the right to list them.
//
// Threads: as blobs::BlobStore.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "blobs/blob_store.h"

namespace skiff::sdk {

class UserBlobs final : public blobs::BlobStore {
 public:
  using Authorize = std::function<absl::Status(const char* verb, const std::string& name_space)>;

  UserBlobs(std::shared_ptr<blobs::BlobStore> inner, Authorize authorize)
      : inner_(std::move(inner)), authorize_(std::move(authorize)) {}

  absl::StatusOr<bool> AllNodesReadBlobs(const std::string& name_space) override {
    SKIFF_RETURN_IF_ERROR(authorize_("create", name_space));
    return inner_->AllNodesReadBlobs(name_space);
  }
  absl::StatusOr<std::unique_ptr<blobs::BlobWriter>> Create(const std::string& name_space,
                                                            int64_t size,
                                                            blobs::Heartbeat heartbeat) override {
    SKIFF_RETURN_IF_ERROR(authorize_("create", name_space));
    return inner_->Create(name_space, size, std::move(heartbeat));
  }
  absl::StatusOr<std::unique_ptr<blobs::BlobReader>> Open(const std::string& name_space,
                                                          const std::string& id,
                                                          blobs::Heartbeat heartbeat) override {
    SKIFF_RETURN_IF_ERROR(authorize_("list", name_space));
    return inner_->Open(name_space, id, std::move(heartbeat));
  }
  absl::Status Renew(const std::string& name_space, const std::string& lease) override {
    SKIFF_RETURN_IF_ERROR(authorize_("create", name_space));
    return inner_->Renew(name_space, lease);
  }
  absl::Status Release(const std::string& name_space, const std::string& lease) override {
    SKIFF_RETURN_IF_ERROR(authorize_("create", name_space));
    return inner_->Release(name_space, lease);
  }
  absl::StatusOr<std::vector<std::string>> StillNamed(
      const std::string& name_space, const std::vector<std::string>& ids) override {
    SKIFF_RETURN_IF_ERROR(authorize_("list", name_space));
    return inner_->StillNamed(name_space, ids);
  }

 private:
  const std::shared_ptr<blobs::BlobStore> inner_;
  const Authorize authorize_;
};

}  // namespace skiff::sdk
