#include "cluster/workloads/job_outputs.h"

#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "base/status.h"
#include "client/run_protocol.h"

namespace skiff::cluster {
namespace {

int64_t NumberInAnnotation(const corev1::Secret& secret, const char* key) {
  const auto found = secret.metadata().annotations().find(key);
  int64_t number = 0;
  const bool given =
      found != secret.metadata().annotations().end() && absl::SimpleAtoi(found->second, &number);
  return given ? number : 0;
}

// Returns the bundle of the pod that ended last; empty if some of its Secrets are missing.
absl::StatusOr<std::string> LastOutputBundle(Cluster* cluster, const metav1::ObjectMeta& job) {
  SKIFF_ASSIGN_OR_RETURN(
      const std::string text,
      cluster->List({"secrets", job.namespace_(),
                     absl::StrCat(client::kRunOutputOfLabel, "=", job.uid()), ""}));
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue list, api::JsonValue::Parse(text));
  std::map<int64_t, std::map<int, corev1::Secret>> attempts;  // By end, and then by part.
  for (const api::JsonValue& item : list.Member("items").items()) {
    corev1::Secret secret;
    SKIFF_RETURN_IF_ERROR(api::DecodeJson(item.ToString(), &secret));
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

absl::Status ReadJobOutputs(Cluster* cluster, const ObjectRef& ref, JobOutput* out) {
  const auto json = cluster->Get(ref);
  if (absl::IsNotFound(json.status())) return absl::OkStatus();  // Its TTL has passed.
  SKIFF_RETURN_IF_ERROR(json.status());
  batchv1::Job job;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(*json, &job));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> paths,
                         client::RunOutputPaths(job.spec().template_().metadata()));
  if (paths.empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const std::string bundle, LastOutputBundle(cluster, job.metadata()));
  if (bundle.empty()) {
    for (const std::string& path : paths) {
      out->file_errors[std::string(absl::StripSuffix(path, "/"))] = "no pod has stored it";
    }
    return absl::OkStatus();
  }
  auto entries = client::DecodeBundle(bundle);
  SKIFF_RETURN_IF_ERROR(Annotate(entries.status(), "cannot read the outputs of job/" + ref.name));
  for (client::BundleEntry& entry : *entries) {
    if (entry.error.empty()) {
      out->files[entry.path] = std::move(entry.content);
    } else {
      out->file_errors[entry.path] = std::move(entry.error);
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::cluster
