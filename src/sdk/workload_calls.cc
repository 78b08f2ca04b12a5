#include "sdk/workload_calls.h"

#include <algorithm>
#include <atomic>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/patch.h"
#include "api/scale.h"
#include "base/clock.h"
#include "base/status.h"
#include "client/run_protocol.h"
#include "k8s.io/api/autoscaling/v1/generated.pb.h"
#include "loops/await.h"
#include "sdk/jobs/job_manifest.h"
#include "sdk/jobs/job_result.h"
#include "sdk/jobs/run_plan.h"
#include "sdk/pods/workload_pods.h"
#include "skiff/jobs.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kLongestVirtualWait = absl::Hours(30 * 24);

absl::StatusOr<std::string> PatchedJson(const api::Object& live, const std::string& patch,
                                        PatchType type) {
  if (type == PatchType::kMerge) return api::MergePatch(*live.Json(), patch);
  if (type == PatchType::kJson) return api::JsonPatch(*live.Json(), patch);
  if (api::IsCustom(live.message())) {
    return absl::InvalidArgumentError(
        "custom resources take no strategic merge patch; use a merge patch or a JSON patch");
  }
  return api::StrategicMergePatch(*live.Json(), patch, live.message().GetDescriptor());
}

std::string MetadataText(const api::JsonValue& object, const char* field) {
  const api::JsonValue* metadata = object.Find("metadata");
  return metadata == nullptr ? "" : metadata->TextOf(field);
}

absl::StatusOr<std::string> PatchObject(Objects& objects, const ObjectRef& object,
                                        const std::string& patch, PatchType type) {
  SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr live, objects.Get(object));
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const std::string text, PatchedJson(*live, patch, type));
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue before, api::JsonValue::Parse(*live->Json()));
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue after, api::JsonValue::Parse(text));
    if (after.TextOf("apiVersion") != before.TextOf("apiVersion") ||
        after.TextOf("kind") != before.TextOf("kind") ||
        MetadataText(after, "name") != MetadataText(before, "name") ||
        MetadataText(after, "namespace") != MetadataText(before, "namespace")) {
      return absl::InvalidArgumentError(
          "a patch must not change apiVersion, kind, name or namespace");
    }
    auto stored = objects.Update(text, object.name_space, "");
    if (!absl::IsAborted(stored.status())) return stored;
    // Another writer came first, unless the patch itself names an old resourceVersion.
    const uint64_t tried = live->revision();
    SKIFF_ASSIGN_OR_RETURN(live, objects.Get(object));
    if (live->revision() == tried ||
        MetadataText(after, "resourceVersion") != MetadataText(before, "resourceVersion")) {
      return stored;
    }
  }
}

absl::Status StoreInputsAndStart(Objects& objects, const RunPlan& plan, const ObjectRef& job,
                                 const std::string& uid) {
  for (const std::string& secret : plan.secrets) {
    const std::string manifest =
        absl::StrReplaceAll(secret, {{kJobNamePlaceholder, job.name}, {kJobUidPlaceholder, uid}});
    const absl::Status stored = objects.Create(manifest, job.name_space).status();
    if (absl::IsAlreadyExists(stored)) continue;
    SKIFF_RETURN_IF_ERROR(Annotate(stored, "cannot store the inputs of the Job"));
  }
  return PatchObject(objects, job, plan.start_patch, PatchType::kMerge).status();
}

// Completes an existing Job whose creator died while it sent the same request.
absl::Status ResumeUpload(Objects& objects, const RunPlan& plan, const ObjectRef& ref) {
  const auto job = objects.Get(ref);
  if (!job.ok() || plan.secrets.empty()) return absl::OkStatus();
  const metav1::ObjectMeta& meta = (*job)->meta();
  const auto id = meta.annotations().find(client::kRunUploadingAnnotation);
  if (id == meta.annotations().end() || id->second != plan.upload_id) return absl::OkStatus();
  return StoreInputsAndStart(objects, plan, ref, meta.uid());
}

}  // namespace

absl::StatusOr<std::string> WorkloadCalls::Patch(const ObjectRef& object, const std::string& patch,
                                                 PatchType type) {
  absl::StatusOr<std::string> stored;
  const absl::Status status = WithParts([&](const OpenParts& parts) {
    return (stored = PatchObject(parts.objects, object, patch, type)).status();
  });
  if (status.ok()) return stored;
  if (!absl::IsInvalidArgument(status)) return status;
  return Annotate(status, absl::StrCat("cannot patch ", object.kind, "/", object.name));
}

absl::Status WorkloadCalls::Scale(const ObjectRef& object, int32_t replicas) {
  return WithParts([&](const OpenParts& parts) -> absl::Status {
    client::Write write;
    SKIFF_ASSIGN_OR_RETURN(write.resource, parts.objects.Resolve(object.kind));
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr live, parts.objects.Get(object));
    absl::Status unscalable = absl::InvalidArgumentError(absl::StrCat(
        "cannot scale ", object.kind, "/", object.name, ": it has no scale subresource"));
    if (!api::IsCustom(live->message()) && !api::HasScale(*write.resource)) return unscalable;
    auto scale = std::make_unique<autoscalingv1::Scale>();
    scale->mutable_metadata()->set_name(write.name = object.name);
    scale->mutable_metadata()->set_namespace_(write.name_space = live->meta().namespace_());
    scale->mutable_spec()->set_replicas(replicas);
    write.verb = client::Write::Verb::kUpdate;
    write.subresource = "scale";
    write.object = std::move(scale);
    std::vector<client::Write> writes;
    writes.push_back(std::move(write));
    absl::Status status = Await<client::WriteResult>(parts.loop, [&](auto done) {
                            parts.api->Commit(std::move(writes), parts.loop, std::move(done));
                          }).status();
    return absl::IsNotFound(status) && parts.objects.Get(object).ok() ? unscalable : status;
  });
}

absl::StatusOr<Job> WorkloadCalls::Run(const RunOptions& options) {
  std::string name;
  SKIFF_RETURN_IF_ERROR(WithParts([&](const OpenParts& parts) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const RunPlan plan, PlanRun(options, parts.target));
    const auto stored = parts.objects.Create(plan.job, options.name_space);
    if (absl::IsAlreadyExists(stored.status())) {
      SKIFF_RETURN_IF_ERROR(
          ResumeUpload(parts.objects, plan, {"jobs.batch", options.name_space, options.name}));
    }
    SKIFF_RETURN_IF_ERROR(stored.status());
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue job, api::JsonValue::Parse(*stored));
    name = MetadataText(job, "name");
    if (plan.secrets.empty()) return absl::OkStatus();
    const ObjectRef ref{"jobs.batch", MetadataText(job, "namespace"), name};
    absl::Status started = StoreInputsAndStart(parts.objects, plan, ref, MetadataText(job, "uid"));
    if (!started.ok()) parts.objects.Delete(ref, std::nullopt).IgnoreError();
    return started;
  }));
  return Job(this, std::move(name), options.name_space);
}

absl::StatusOr<std::string> WorkloadCalls::StartJob(const std::string& manifest,
                                                    const std::string& name_space) {
  absl::StatusOr<std::string> stored;
  SKIFF_RETURN_IF_ERROR(WithParts([&](const OpenParts& parts) {
    stored = parts.objects.Create(
        WithJobDefaults(manifest, parts.options.runtime, parts.options.clock), name_space);
    return stored.status();
  }));
  return stored;
}

absl::StatusOr<JobResult> WorkloadCalls::FinishJob(const ObjectRef& job, absl::Duration timeout) {
  bool virtual_clock = false;
  SKIFF_RETURN_IF_ERROR(WithParts([&](const OpenParts& parts) {
    virtual_clock = parts.options.clock == ClockKind::kVirtual;
    return absl::OkStatus();
  }));
  auto result = WaitJob(job, virtual_clock ? absl::ZeroDuration() : timeout);
  if (!absl::IsDeadlineExceeded(result.status())) return result;
  if (timeout <= absl::ZeroDuration()) {
    return WithCauses(result.status(), job, /*clock_was_still=*/true);
  }
  return virtual_clock ? AdvanceUntilJobEnds(job, timeout) : result;
}

absl::StatusOr<JobResult> WorkloadCalls::AdvanceUntilJobEnds(const ObjectRef& job,
                                                             absl::Duration timeout) {
  const absl::Duration end = SystemClock().Monotonic() + timeout;
  // With ttlSecondsAfterFinished a Job may end and be deleted within one step.
  std::atomic<bool> existed = false;
  std::atomic<bool> deleted = false;
  std::string last_state;  // Written once, before `deleted` is set.
  const auto on_event = [&](skiff::WatchEvent event) {
    existed = true;
    if (event.type != skiff::WatchEvent::Type::kDeleted || deleted) return;
    last_state = std::move(event.object_json);
    deleted = true;
  };
  const ListQuery query{job.kind, job.name_space.empty() ? "default" : job.name_space, "",
                        "metadata.name=" + job.name};
  SKIFF_ASSIGN_OR_RETURN(const auto watch, Watch(query, on_event, [](const absl::Status&) {}));
  for (absl::Duration advanced;;) {
    // Growing steps keep long Jobs cheap, and pass the end of a Job by a sixteenth at most.
    const absl::Duration step = std::clamp(advanced / 16, absl::Milliseconds(100), absl::Hours(1));
    SKIFF_RETURN_IF_ERROR(Advance(step));
    advanced += step;
    auto result = WaitJob(job, absl::ZeroDuration());
    if (deleted) return ResultOfDeletedJob(last_state);
    const bool event_is_due = existed && absl::IsNotFound(result.status());
    if (!event_is_due && !absl::IsDeadlineExceeded(result.status())) return result;
    if (advanced >= kLongestVirtualWait || SystemClock().Monotonic() >= end) {
      return WithCauses(result.status(), job, /*clock_was_still=*/false);
    }
  }
}

absl::StatusOr<JobResult> WorkloadCalls::ResultOfDeletedJob(const std::string& json) {
  SKIFF_ASSIGN_OR_RETURN(api::MessagePtr message, api::DecodeAnyJson(json));
  const api::ObjectPtr job = api::Object::Make(std::move(message));
  absl::StatusOr<JobResult> result;
  SKIFF_RETURN_IF_ERROR(WithParts([&](const OpenParts& parts) {
    return (result = ResultOfLastState(parts.objects, job)).status();
  }));
  return result;
}

absl::Status WorkloadCalls::Explained(absl::Status status, const ObjectRef& object,
                                      absl::Duration timeout) {
  if (timeout <= absl::ZeroDuration()) return status;
  return WithCauses(std::move(status), object, /*clock_was_still=*/true);
}

absl::Status WorkloadCalls::WithCauses(absl::Status status, const ObjectRef& object,
                                       bool clock_was_still) {
  if (!absl::IsDeadlineExceeded(status)) return status;
  std::string message(status.message());
  const auto append = [&message](absl::string_view cause) {
    absl::StrAppend(&message, absl::StrContains(message, ": ") ? "; " : ": ", cause);
  };
  WithParts([&](const OpenParts& parts) {
    const ClusterOptions& options = parts.options;
    const bool only_annotations = !options.auto_complete && options.pod_rules.empty();
    const std::string cause = ExplainPods(
        parts.objects, object, options.runtime == RuntimeKind::kFake && only_annotations);
    if (!cause.empty()) append(cause);
    if (options.clock == ClockKind::kVirtual && !options.auto_advance && clock_was_still) {
      append("the virtual clock stands still until it is advanced");
    }
    return absl::OkStatus();
  }).IgnoreError();
  return absl::DeadlineExceededError(message);
}

}  // namespace skiff::sdk
