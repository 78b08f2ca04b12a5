#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/same.h"
#include "api/selector.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

bool IsIndexed(const batchv1::JobSpec& spec) { return spec.completion_mode() == "Indexed"; }

// How many indexes may fail, and how many there may be where each is tried again by itself.
void CheckIndexes(const batchv1::JobSpec& spec, const Path& path, ErrorList* errors) {
  constexpr int32_t kMany = 100'000;
  constexpr int32_t kMostFailedOfMany = 10'000;
  const int32_t most_failed = spec.max_failed_indexes();
  const Path failed = path / "maxFailedIndexes";
  if (!spec.has_completions()) {
    errors->Required(path / "completions", "when completion mode is Indexed");
  }
  if (spec.parallelism() > kMany) {
    errors->Invalid(path / "parallelism", spec.parallelism(),
                    "must be less than or equal to 100000 when completion mode is Indexed");
  }
  if (spec.has_completions() && most_failed > spec.completions()) {
    errors->Invalid(failed, most_failed, "must be less than or equal to completions");
  }
  if (most_failed > kMany) {
    errors->Invalid(failed, most_failed, "must be less than or equal to 100000");
  }
  if (spec.completions() <= kMany || !spec.has_backoff_limit_per_index()) return;
  constexpr absl::string_view kTooMany =
      "must be less than or equal to 10000 when completions are above 100000 and used with backoff "
      "limit per index";
  if (!spec.has_max_failed_indexes()) {
    errors->Required(failed, "must be specified when completions is above 100000");
  }
  if (spec.parallelism() > kMostFailedOfMany) {
    errors->Invalid(path / "parallelism", spec.parallelism(), kTooMany);
  }
  if (most_failed > kMostFailedOfMany) errors->Invalid(failed, most_failed, kTooMany);
}

void CheckCounts(const batchv1::JobSpec& spec, const Path& path, ErrorList* errors) {
  errors->NotNegative(path / "parallelism", spec.parallelism());
  errors->NotNegative(path / "completions", spec.completions());
  errors->NotNegative(path / "activeDeadlineSeconds", spec.active_deadline_seconds());
  errors->NotNegative(path / "backoffLimit", spec.backoff_limit());
  errors->NotNegative(path / "ttlSecondsAfterFinished", spec.ttl_seconds_after_finished());
  errors->NotNegative(path / "backoffLimitPerIndex", spec.backoff_limit_per_index());
  errors->NotNegative(path / "maxFailedIndexes", spec.max_failed_indexes());
  if (spec.has_max_failed_indexes() && !spec.has_backoff_limit_per_index()) {
    errors->Required(path / "backoffLimitPerIndex", "when maxFailedIndexes is specified");
  }
  if (spec.has_completion_mode()) {
    errors->OneOf(path / "completionMode", spec.completion_mode(), {"NonIndexed", "Indexed"});
  }
  if (IsIndexed(spec)) return CheckIndexes(spec, path, errors);
  if (spec.has_completion_mode() && spec.completion_mode() != "NonIndexed") return;
  if (spec.has_backoff_limit_per_index()) {
    errors->Invalid(path / "backoffLimitPerIndex", spec.backoff_limit_per_index(),
                    "requires indexed completion mode");
  }
  if (spec.has_max_failed_indexes()) {
    errors->Invalid(path / "maxFailedIndexes", spec.max_failed_indexes(),
                    "requires indexed completion mode");
  }
}

using JobContainers = google::protobuf::RepeatedPtrField<corev1::Container>;

void PutBackResources(const JobContainers& before, JobContainers* after) {
  for (int i = 0; i < std::min(before.size(), after->size()); ++i) {
    corev1::Container& container = (*after)[i];
    container.clear_resources();
    if (before[i].has_resources()) *container.mutable_resources() = before[i].resources();
  }
}

bool IsSuspendedWithoutPods(const batchv1::Job& job) {
  const auto* suspended = FindCondition(job.status().conditions(), "Suspended");
  return job.spec().suspend() && job.status().active() == 0 &&
         (!job.status().has_start_time() ||
          (suspended != nullptr && suspended->status() == "True"));
}

// A template that differs only in what a suspended Job, which has no pods, may change.
bool SameTemplate(const batchv1::Job& now, const batchv1::Job& old) {
  corev1::PodTemplateSpec after = now.spec().template_();
  const corev1::PodTemplateSpec& before = old.spec().template_();
  if (IsSuspendedWithoutPods(old)) {
    *after.mutable_metadata()->mutable_labels() = before.metadata().labels();
    *after.mutable_metadata()->mutable_annotations() = before.metadata().annotations();
    corev1::PodSpec* spec = after.mutable_spec();
    *spec->mutable_node_selector() = before.spec().node_selector();
    *spec->mutable_tolerations() = before.spec().tolerations();
    *spec->mutable_scheduling_gates() = before.spec().scheduling_gates();
    PutBackNodeAffinity(before.spec(), spec);
    PutBackResources(before.spec().containers(), spec->mutable_containers());
    PutBackResources(before.spec().init_containers(), spec->mutable_init_containers());
  }
  return LooksSame(after, before);
}

// The pods of an indexed job have its name and their index for a host name.
void CheckHostNames(const batchv1::Job& job, ErrorList* errors) {
  if (!IsIndexed(job.spec()) || job.spec().completions() <= 0) return;
  const std::string& name = job.metadata().name();
  const std::string last = absl::StrCat(name, "-", job.spec().completions() - 1);
  if (CheckDns1123Label(last).empty()) return;
  errors->Invalid(Path("metadata.name"), name,
                  absl::StrCat("will not able to create pod with invalid DNS label: ", last));
}

// What the server has given the job's pods to be known by, unless the manifest, which may be
// another job's, said otherwise.
void CheckGeneratedSelector(const batchv1::Job& job, ErrorList* errors) {
  if (job.spec().manual_selector() || !job.spec().has_selector()) return;
  const Path path("spec.template.metadata.labels");
  const Labels& labels = job.spec().template_().metadata().labels();
  Labels generated;
  generated["controller-uid"] = generated["batch.kubernetes.io/controller-uid"] =
      job.metadata().uid();
  generated["job-name"] = generated["batch.kubernetes.io/job-name"] = job.metadata().name();
  for (const char* key : {"controller-uid", "job-name", "batch.kubernetes.io/controller-uid",
                          "batch.kubernetes.io/job-name"}) {
    const auto found = labels.find(key);
    const std::string wanted = absl::StrCat("must be '", generated[key], "'");
    if (found == labels.end()) {
      errors->Required(path.Key(key), wanted);
    } else if (found->second != generated[key]) {
      errors->Invalid(path.Key(key), labels, wanted);
    }
  }
  const absl::StatusOr<LabelSelector> selector = LabelSelector::FromProto(job.spec().selector());
  if (selector.ok() && !selector->Matches(generated)) {
    errors->Invalid(Path("spec.selector"), job.spec().selector(), "`selector` not auto-generated");
  }
}

void CheckWholeSpec(const batchv1::JobSpec& spec, ErrorList* errors) {
  const Path path("spec");
  CheckJobSpec(spec, path, errors);
  if (spec.has_selector()) {
    CheckLabelSelector(spec.selector(), path / "selector", errors);
  } else {
    errors->Required(path / "selector");
  }
  const absl::StatusOr<LabelSelector> selector = LabelSelector::FromProto(spec.selector());
  const Labels& labels = spec.template_().metadata().labels();
  if (!spec.has_selector() || (selector.ok() && !selector->Matches(labels))) {
    errors->Invalid(path / "template" / "metadata" / "labels", labels,
                    "`selector` does not match template `labels`");
  }
}

}  // namespace

void CheckJobSpec(const batchv1::JobSpec& spec, const Path& path, ErrorList* errors) {
  CheckCounts(spec, path, errors);
  if (spec.has_pod_failure_policy()) CheckFailurePolicy(spec, path / "podFailurePolicy", errors);
  if (spec.has_success_policy()) CheckSuccessPolicy(spec, path / "successPolicy", errors);
  if (!spec.has_pod_replacement_policy()) {
    // The server fills it in.
  } else if (!spec.has_pod_failure_policy()) {
    errors->OneOf(path / "podReplacementPolicy", spec.pod_replacement_policy(),
                  {"Failed", "TerminatingOrFailed"});
  } else {
    errors->OneOf(path / "podReplacementPolicy", spec.pod_replacement_policy(), {"Failed"});
  }
  if (spec.has_managed_by()) {
    constexpr int64_t kLongest = 63;
    const Path managed_by = path / "managedBy";
    CheckDomainPath(spec.managed_by(), managed_by, errors);
    if (spec.managed_by().size() > kLongest) errors->TooLong(managed_by, kLongest);
  }
  CheckPodTemplate(spec.template_(), path / "template", errors);
  const Path restart_path = path / "template" / "spec" / "restartPolicy";
  const std::string& restart = spec.template_().spec().restart_policy();
  if (restart.empty() || restart == "Always") {
    errors->Required(restart_path, "valid values: \"OnFailure\", \"Never\"");
  } else if (restart != "OnFailure" && restart != "Never") {
    errors->NotSupported(restart_path, restart, {"OnFailure", "Never"});
  } else if (spec.has_pod_failure_policy() && restart != "Never") {
    errors->Invalid(restart_path, restart,
                    "only \"Never\" is supported when podFailurePolicy is specified");
  }
}

void CheckJob(const batchv1::Job& job, ErrorList* errors) {
  CheckGeneratedSelector(job, errors);
  CheckWholeSpec(job.spec(), errors);
  CheckHostNames(job, errors);
}

void CheckJobUpdate(const batchv1::Job& now, const batchv1::Job& old, ErrorList* errors) {
  CheckJob(now, errors);
  const Path path("spec");
  const batchv1::JobSpec& after = now.spec();
  const batchv1::JobSpec& before = old.spec();
  const bool resized = after.has_completions() != before.has_completions() ||
                       after.completions() != before.completions();
  if (resized && !IsIndexed(after)) {
    errors->Invalid(path / "completions", after.completions(), kImmutable);
  } else if (resized && after.has_completions() && after.completions() != after.parallelism()) {
    errors->Invalid(path / "completions", after.completions(),
                    "can only be modified in tandem with spec.parallelism");
  }
  if (!LooksSame(after.selector(), before.selector())) {
    errors->Invalid(path / "selector", after.selector(), kImmutable);
  }
  if (!SameTemplate(now, old)) {
    errors->Invalid(path / "template", after.template_(), kImmutable);
  }
  if (after.completion_mode() != before.completion_mode()) {
    errors->Invalid(path / "completionMode", after.completion_mode(), kImmutable);
  }
  // What is not there differs from what is there and empty.
  if (after.has_pod_failure_policy() != before.has_pod_failure_policy() ||
      !LooksSame(after.pod_failure_policy(), before.pod_failure_policy())) {
    errors->Invalid(path / "podFailurePolicy", after.pod_failure_policy(), kImmutable);
  }
  if (after.has_success_policy() != before.has_success_policy() ||
      !LooksSame(after.success_policy(), before.success_policy())) {
    errors->Invalid(path / "successPolicy", after.success_policy(), kImmutable);
  }
  if (after.has_backoff_limit_per_index() != before.has_backoff_limit_per_index() ||
      after.backoff_limit_per_index() != before.backoff_limit_per_index()) {
    errors->Invalid(path / "backoffLimitPerIndex", after.backoff_limit_per_index(), kImmutable);
  }
  if (after.has_managed_by() != before.has_managed_by() ||
      after.managed_by() != before.managed_by()) {
    errors->Invalid(path / "managedBy", after.managed_by(), kImmutable);
  }
}

}  // namespace skiff::api
