#include "node/volumes/local_path_deleter.h"

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "base/status.h"
#include "node/volumes/mounts.h"
#include "runtime/file_tree.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kDeleteRetry = absl::Seconds(10);
constexpr absl::Duration kReportRetry = absl::Seconds(1);
constexpr size_t kLongestDeleteError = 512;

absl::Status DeleteVolumeDirectory(const std::string& dir, const std::string& shared_directory,
                                   const std::string& handle) {
  if (!api::IsLocalPathHandle(handle) ||
      (!shared_directory.empty() && !absl::StartsWith(shared_directory, "/"))) {
    return absl::InvalidArgumentError("the request does not name a local-path volume");
  }
  if (dir.empty()) return absl::OkStatus();
  if (!shared_directory.empty()) SKIFF_RETURN_IF_ERROR(CheckDirectoryResponds(shared_directory));
  return runtime::RemoveTree(
      absl::StrCat(shared_directory.empty() ? dir : shared_directory, "/", handle));
}

}  // namespace

void LocalPathDeleter::OnNode(api::ObjectPtr node) {
  node_ = std::move(node);
  Sync();
}

void LocalPathDeleter::Sync() {
  if (node_ == nullptr) return;
  std::map<std::string, std::string> requests;
  for (const auto& [key, value] : node_->meta().annotations()) {
    absl::string_view handle = key;
    if (absl::ConsumePrefix(&handle, api::kDeleteRequestPrefix)) {
      requests[std::string(handle)] = value;
    }
  }
  std::erase_if(results_, [&](const auto& entry) { return !requests.contains(entry.first); });
  std::unique_ptr<corev1::Node> changed;
  for (const auto& [handle, shared_directory] : requests) {
    const auto result = results_.find(handle);
    const std::string key = api::kDeleteResultPrefix + handle;
    if (result == results_.end()) {
      if (!deleting_) Delete(handle, shared_directory);
    } else if (api::AnnotationValue(node_->meta(), key) != result->second) {
      if (changed == nullptr) changed = node_->CopyAs<corev1::Node>();
      (*changed->mutable_metadata()->mutable_annotations())[key] = result->second;
    }
  }
  if (changed != nullptr && !writing_) Report(std::move(changed));
}

void LocalPathDeleter::Delete(const std::string& handle, const std::string& shared_directory) {
  deleting_ = true;
  pool_->Run([this, alive = alive_, loop = loop_, dir = dir_, handle, shared_directory] {
    loop->Post(
        [this, alive, handle, status = DeleteVolumeDirectory(dir, shared_directory, handle)] {
          if (*alive) OnDeleted(handle, status);
        });
  });
}

void LocalPathDeleter::OnDeleted(const std::string& handle, const absl::Status& status) {
  deleting_ = false;
  results_[handle] = api::kDeleteSucceeded;
  if (!status.ok()) {
    // A file name in the message need not be UTF-8, which an annotation must be.
    results_[handle] = absl::CHexEscape(status.message().substr(0, kLongestDeleteError));
    loop_->PostAfter(kDeleteRetry, [this, alive = alive_, handle] {
      if (*alive && results_.erase(handle) > 0) Sync();
    });
  }
  Sync();
}

void LocalPathDeleter::Report(api::MessagePtr node) {
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Update(std::move(node)));
  writing_ = true;
  client_->Commit(
      client::By("kubelet", std::move(writes)), loop_,
      [this, alive = alive_, base = node_](const absl::StatusOr<client::WriteResult>& result) {
        if (!*alive) return;
        writing_ = false;
        // After a success or a conflict, the watch brings a newer Node.
        if (node_ != base) return Sync();
        if (result.ok()) return;
        loop_->PostAfter(kReportRetry, [this, alive] {
          if (*alive) Sync();
        });
      });
}

}  // namespace skiff::node
