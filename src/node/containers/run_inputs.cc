#include "node/containers/run_inputs.h"

#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/status.h"
#include "client/run_protocol.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kInputRetry = absl::Seconds(2);

absl::StatusOr<blobs::CacheRequest> CacheRequestOf(const metav1::ObjectMeta& pod,
                                                   const client::DataInput& input,
                                                   const References& references) {
  blobs::CacheRequest request{.name_space = pod.namespace_(),
                              .blob = input.blob,
                              .member = input.member,
                              .is_tree = input.job.empty() && input.member == "."};
  if (input.job.empty()) return request;
  const metav1::OwnerReference* job = client::JobOwnerOf(pod);
  const std::string name = client::RunSourceName(job == nullptr ? "" : job->uid(), input.job_uid);
  const auto found = references.find("secrets/" + name);
  if (found == references.end() || found->second == nullptr) {
    return absl::NotFoundError(absl::StrCat("secret \"", name, "\" not found"));
  }
  const auto& data = found->second->As<corev1::Secret>().data();
  if (data.contains(client::kOutputsKey)) request.inline_blob = data.at(client::kOutputsKey);
  if (data.contains(client::kOutputsBlobKey)) request.blob = data.at(client::kOutputsBlobKey);
  return request;
}

std::string DescribeDataInput(const client::DataInput& input) {
  if (input.kind == client::DataInput::Kind::kFiles) return "the input files";
  const std::string what =
      input.path.empty() ? "stdin" : "the input " + api::JsonString(input.path);
  if (input.job.empty()) return what;
  return absl::StrCat(what, " from the output ", api::JsonString(input.member), " of job/",
                      input.job);
}

absl::StatusOr<FetchedInputs> FetchDataInputs(blobs::NodeCache* cache,
                                              const metav1::ObjectMeta& pod,
                                              const References& references,
                                              const blobs::Heartbeat& heartbeat) {
  if (cache == nullptr) return absl::UnimplementedError("this node has no cache for inputs");
  SKIFF_ASSIGN_OR_RETURN(const std::vector<client::DataInput> inputs, client::DataInputsOf(pod));
  FetchedInputs fetched;
  for (const client::DataInput& input : inputs) {
    const auto request = CacheRequestOf(pod, input, references);
    auto cached = request.ok() ? cache->Fetch(*request, heartbeat) : request.status();
    if (cached.ok() && cached->is_tree && input.path.empty()) {
      cached = absl::InvalidArgumentError("it is a directory");
    }
    SKIFF_RETURN_IF_ERROR(Annotate(cached.status(), "cannot fetch " + DescribeDataInput(input)));
    fetched.push_back({input, *std::move(cached)});
  }
  return fetched;
}

}  // namespace

RunInputs::~RunInputs() {
  for (const auto& [uid, fetch] : fetches_) fetch->cancelled = true;
}

std::optional<FetchedInputs> RunInputs::Request(const std::string& uid,
                                                const std::string& container,
                                                const References& references) {
  const PodRecordPtr pod = node_.Find(uid);
  if (!client::HasDataInputs(pod->object->meta()) || !pod->runtime->HasShims() ||
      container != pod->object->As<corev1::Pod>().spec().containers(0).name()) {
    return FetchedInputs();
  }
  std::shared_ptr<Fetch>& fetch = fetches_[uid];
  if (fetch == nullptr) {
    fetch = std::make_shared<Fetch>();
    Begin(uid, fetch, references);
  }
  std::optional<FetchedInputs> inputs = fetch->inputs;
  if (inputs) fetches_.erase(uid);
  return inputs;
}

bool RunInputs::IsPending(const std::string& uid) const {
  const auto found = fetches_.find(uid);
  return found != fetches_.end() && !found->second->inputs;
}

void RunInputs::Forget(const std::string& uid) {
  if (const auto entry = fetches_.extract(uid)) entry.mapped()->cancelled = true;
}

void RunInputs::Begin(const std::string& uid, const std::shared_ptr<Fetch>& fetch,
                      const References& references) {
  pool_.Run([this, alive = node_.alive, uid, fetch, references, object = node_.Find(uid)->object] {
    const auto heartbeat = [&] {
      return fetch->cancelled || !node_.running ? absl::CancelledError("the pod has ended")
                                                : absl::OkStatus();
    };
    auto inputs = FetchDataInputs(node_.options.blob_cache, object->meta(), references, heartbeat);
    node_.loop->Post([this, alive, uid, fetch, references, inputs = std::move(inputs)] {
      if (*alive) OnFetched(uid, fetch, references, inputs);
    });
  });
}

void RunInputs::OnFetched(const std::string& uid, const std::shared_ptr<Fetch>& fetch,
                          const References& references, absl::StatusOr<FetchedInputs> inputs) {
  const auto is_wanted = [this, uid, fetch] {
    const PodRecordPtr pod = node_.Find(uid);
    return node_.running && !fetch->cancelled && pod != nullptr && pod->object != nullptr;
  };
  if (!is_wanted()) return;
  PodRecord& pod = *node_.Find(uid);
  const absl::Status status = inputs.status();
  // A server that has just lost its quorum may not know the pod yet, and deny the request.
  if (absl::IsUnavailable(status) || absl::IsUnauthenticated(status) ||
      absl::IsPermissionDenied(status)) {
    if (!std::exchange(fetch->warned, true)) {
      node_.RecordEvent(pod, "Warning", "FailedToFetchInputs", std::string(status.message()));
    }
    node_.loop->PostAfter(kInputRetry,
                          [this, alive = node_.alive, is_wanted, uid, fetch, references] {
                            if (*alive && is_wanted()) Begin(uid, fetch, references);
                          });
    return;
  }
  if (status.ok()) {
    fetch->inputs = *std::move(inputs);
  } else {
    pod.memory.input_error = std::string(status.message());
    fetches_.erase(uid);
  }
  node_.workers.Sync(uid);
}

}  // namespace skiff::node
