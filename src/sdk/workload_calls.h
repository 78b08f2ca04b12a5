// The calls of Cluster that spare a program manifests and HTTP: waits, watches, logs, patch,
// scale, exec and Jobs. A subclass supplies the transport through WithParts.
//
// Threads: as Cluster.
#pragma once

#include "absl/functional/function_ref.h"
#include "base/gate.h"
#include "client/node_api.h"
#include "sdk/jobs/run_plan.h"
#include "sdk/objects/objects.h"
#include "sdk/objects/open_streams.h"
#include "sdk/waits/cluster_access.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

class WorkloadCalls : public ClusterAccess {
 public:
  absl::Status Wait(const ObjectRef& object, const std::string& condition,
                    absl::Duration timeout) override;
  absl::StatusOr<std::unique_ptr<Subscription>> Watch(
      const ListQuery& query, std::function<void(WatchEvent)> on_event,
      std::function<void(absl::Status)> on_end) override;
  absl::StatusOr<std::unique_ptr<Subscription>> FollowLogs(
      const LogQuery& query, std::function<void(std::string)> on_data,
      std::function<void(absl::Status)> on_end) override;
  absl::StatusOr<std::string> Logs(const LogQuery& query) override;
  absl::StatusOr<JobResult> WaitJob(const ObjectRef& job, absl::Duration timeout) override;

  absl::StatusOr<std::string> Patch(const ObjectRef& object, const std::string& patch,
                                    PatchType type) override;
  absl::Status Scale(const ObjectRef& object, int32_t replicas) override;
  absl::StatusOr<ExecResult> Exec(const ExecQuery& query, absl::Duration timeout) override;
  absl::StatusOr<std::unique_ptr<Subscription>> StartExec(
      const ExecQuery& query, std::function<void(bool, std::string)> on_output,
      std::function<void(absl::StatusOr<int>)> on_end) override;
  absl::StatusOr<Job> Run(const RunOptions& options) override;
  absl::StatusOr<std::string> StartJob(const std::string& manifest,
                                       const std::string& name_space) override;
  absl::StatusOr<JobResult> FinishJob(const ObjectRef& job, absl::Duration timeout) override;

  absl::StatusOr<Upload> UploadFile(const Input& source, const UploadOptions& options) override;
  absl::StatusOr<Upload> FindUpload(const std::string& name,
                                    const std::string& name_space) override;
  absl::StatusOr<std::vector<Upload>> ListUploads(const std::string& name_space) override;
  absl::Status DeleteUpload(const std::string& name, const std::string& name_space) override;

  absl::StatusOr<std::vector<SandboxInfo>> ListSandboxes(const std::string& label_selector,
                                                         const std::string& name_space) override;

  absl::StatusOr<ClusterTraits> Traits() override;
  absl::Status ExplainTimeout(const std::string& message, const ObjectRef& object,
                              bool clock_was_still) override;
  absl::Status PatchByUpdate(const ObjectRef& object, const std::string& patch) override;
  absl::StatusOr<api::JsonValue> QueueReport(const std::string& name_space,
                                             const std::string& queue,
                                             const std::string& job) override;

 protected:
  struct OpenParts {
    const ClusterOptions& options;
    Objects& objects;
    client::Client* api;
    client::NodeDirectory* nodes;
    Executor* loop;  // For responses and callbacks.
    OpenStreams& streams;
    RunTarget target;  // What runs the pods.
    bool connected = false;
    bool knows_blobs = true;
  };
  // Calls `call` unless the cluster is closed; the parts stay until it returns.
  virtual absl::Status WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) = 0;

  // As WithParts, for a call that returns a Status or a StatusOr.
  template <typename Call>
  std::invoke_result_t<Call, const OpenParts&> With(Call call) {
    std::optional<std::invoke_result_t<Call, const OpenParts&>> result;
    absl::Status entered = WithParts([&](const OpenParts& parts) {
      result.emplace(call(parts));
      return absl::OkStatus();
    });
    if (!result.has_value()) return entered;
    return *std::move(result);
  }

  // Returns the gate that counts the calls which sleep between two uses of the parts, or null. A
  // cluster waits for it to be empty before it is destroyed.
  virtual std::shared_ptr<Gate> Sleepers() { return nullptr; }

  template <typename Call>
  std::invoke_result_t<Call> AsSleeper(Call call) {
    const std::shared_ptr<Gate> sleepers = Sleepers();
    if (sleepers == nullptr) return call();
    const Gate::Pass pass(sleepers.get());
    return call();
  }

  // Adds to a timeout what is needed to repeat the run, such as the seed of a virtual clock.
  virtual absl::Status Told(absl::Status status) const { return status; }

  // Adds to the timeout of a wait what keeps the object's pods from making progress. A wait without
  // time only asks whether something is so, and gets no explanation.
  absl::Status Explained(absl::Status status, const ObjectRef& object, absl::Duration timeout);

 private:
  absl::Status EnterObjects(absl::FunctionRef<void(Objects&)> call) override;
  absl::Status WithCauses(absl::Status status, const ObjectRef& object, bool clock_was_still);
};

}  // namespace skiff::sdk
