// The builds and container snapshots of one server, for the host program and for the HTTP API.
//
// Threads: any. Each task has a thread of its own, which exists only while there is work.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "base/elastic_pool.h"
#include "images/image_builder.h"
#include "skiff/cluster.h"

namespace skiff::images {

struct ImageServiceOptions {
  runtime::ImagePuller* puller = nullptr;
  client::NodeDirectory* nodes = nullptr;
  Executor* loop = nullptr;
  sdk::Objects* objects = nullptr;  // With all rights.
  bool simulates_pods = false;      // Definitions are checked, and nothing is built.
};

class ImageService {
 public:
  // Everything in `options` outlives Stop().
  explicit ImageService(ImageServiceOptions options);
  ~ImageService() { Stop(); }

  // Cancels every task. Later calls are kUnavailable.
  void Cancel();
  // The same, and waits for the tasks.
  void Stop();

  // As in Cluster. With `caller`, the steps of a build run with that user's rights.
  absl::StatusOr<std::string> SaveContainerImage(const ContainerImageQuery& query);
  absl::StatusOr<std::string> BuildImage(const ImageDefinition& definition,
                                         const ImageBuildOptions& options, absl::Duration timeout,
                                         const std::shared_ptr<sdk::Objects>& caller = nullptr);
  absl::StatusOr<std::unique_ptr<Subscription>> StartImageBuild(
      const ImageDefinition& definition, const ImageBuildOptions& options,
      std::function<void(absl::StatusOr<std::string>)> on_end,
      const std::shared_ptr<sdk::Objects>& caller = nullptr);

  using Work = std::function<absl::StatusOr<std::string>(const ImageTask&)>;
  using OnEnd = std::function<void(absl::StatusOr<std::string>)>;
  // Runs `work` and then `on_end` on a thread. Returns what cancels it. kUnavailable.
  absl::StatusOr<std::shared_ptr<http::Cancellation>> Start(
      Work work, std::function<void(const std::string&)> on_progress, OnEnd on_end);
  // The same, and waits for the result. kDeadlineExceeded: it was cancelled.
  absl::StatusOr<std::string> RunAndWait(Work work,
                                         std::function<void(const std::string&)> on_progress,
                                         absl::Duration timeout);

  // These two are for a Work.
  static absl::StatusOr<std::string> Snapshot(const ImageTask& task,
                                              const ContainerImageQuery& query);
  absl::StatusOr<std::string> Build(const ImageTask& task, const ImageDefinition& definition,
                                    const std::string& name_space, sdk::BuildInputs* inputs);

 private:
  Work LocalBuild(const ImageDefinition& definition, const std::string& name_space,
                  const std::shared_ptr<sdk::Objects>& caller);

  const ImageServiceOptions options_;
  ImageBuilder builder_;
  sdk::LocalInputs local_inputs_;
  Mutex mutex_;
  std::set<std::shared_ptr<http::Cancellation>> running_ ABSL_GUARDED_BY(mutex_);
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<ElasticPool> pool_ ABSL_GUARDED_BY(mutex_);  // Null after Stop.
};

}  // namespace skiff::images
