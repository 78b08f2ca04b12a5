#include "sdk/jobs/job_outputs.h"

#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "base/status.h"
#include "client/run_protocol.h"

namespace skiff::sdk {
namespace {

int64_t NumberInAnnotation(const corev1::Secret& secret, const char* key) {
  const auto found = secret.metadata().annotations().find(key);
  int64_t number = 0;
  const bool given =
      found != secret.metadata().annotations().end() && absl::SimpleAtoi(found->second, &number);
  return given ? number : 0;
}

// If the last pod is gone, its outputs are among those of pods that the result does not list.
bool MayBeOfLastAttempt(const corev1::Secret& secret, const JobResult& result) {
  const auto pod = secret.metadata().annotations().find(client::kRunPodAnnotation);
  if (pod == secret.metadata().annotations().end()) return false;
  if (const ContainerResult* last = LastContainerOf(result)) return last->pod == pod->second;
  return absl::c_none_of(result.containers,
                         [&](const ContainerResult& each) { return each.pod == pod->second; });
}

// Returns the bundle of the last attempt; empty if some of its Secrets are missing.
absl::StatusOr<std::string> LastOutputBundle(Cluster* cluster, const metav1::ObjectMeta& job,
                                             const JobResult& result) {
  SKIFF_ASSIGN_OR_RETURN(
      const std::string text,
      cluster->List({"secrets", job.namespace_(),
                     absl::StrCat(client::kRunOutputOfLabel, "=", job.uid()), ""}));
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue list, api::JsonValue::Parse(text));
  std::map<int64_t, std::map<int, corev1::Secret>> attempts;  // By end, and then by part.
  for (const api::JsonValue& item : list.Member("items").items()) {
    corev1::Secret secret;
    SKIFF_RETURN_IF_ERROR(api::DecodeJson(item.ToString(), &secret));
    if (!MayBeOfLastAttempt(secret, result)) continue;
    const std::string& name = secret.metadata().name();
    int part = 0;
    if (!absl::SimpleAtoi(name.substr(name.rfind('-') + 1), &part)) continue;
    attempts[NumberInAnnotation(secret, client::kRunEndedAnnotation)][part].Swap(&secret);
  }
  std::string bundle;
  if (attempts.empty()) return bundle;
  auto& parts = attempts.rbegin()->second;
  for (auto& [part, secret] : parts) {
    const auto count = static_cast<int64_t>(parts.size());
    if (NumberInAnnotation(secret, client::kRunPartsAnnotation) != count) return "";
    bundle += (*secret.mutable_data())[client::kRunDataKey];
  }
  return bundle;
}

}  // namespace

const ContainerResult* LastContainerOf(const JobResult& result) {
  const bool any_succeeded =
      absl::c_any_of(result.containers, [](const auto& each) { return each.exit_code == 0; });
  if (result.containers.empty() || (result.succeeded && !any_succeeded)) return nullptr;
  return &result.containers.back();
}

absl::Status ReadJobOutputs(Cluster* cluster, const ObjectRef& ref, JobOutput* out) {
  const auto json = cluster->Get(ref);
  if (absl::IsNotFound(json.status())) {  // Its TTL has passed.
    out->file_errors["."] = "the Job was deleted before any outputs were read";
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(json.status());
  batchv1::Job job;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(*json, &job));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> paths,
                         client::RunOutputPaths(job.spec().template_().metadata()));
  if (paths.empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const std::string bundle, LastOutputBundle(cluster, job.metadata(), *out));
  if (bundle.empty()) {
    for (const std::string& path : paths) {
      out->file_errors[std::string(absl::StripSuffix(path, "/"))] = "no pod has stored it";
    }
    return absl::OkStatus();
  }
  auto entries = client::DecodeBundle(bundle);
  SKIFF_RETURN_IF_ERROR(Annotate(entries.status(), "cannot read the outputs of job/" + ref.name));
  const bool interrupted = out->cause == client::kRunPodLostReason && !out->containers.empty();
  for (client::BundleEntry& entry : *entries) {
    if (entry.error.empty()) {
      out->files[entry.path] = std::move(entry.content);
      if (interrupted) out->file_errors[entry.path] = "it may be incomplete: the pod was lost";
    } else {
      out->file_errors[entry.path] = std::move(entry.error);
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::sdk
