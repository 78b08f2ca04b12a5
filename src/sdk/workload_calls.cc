#include "sdk/workload_calls.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/patch.h"
#include "api/scale.h"
#include "base/host_call.h"
#include "base/status.h"
#include "k8s.io/api/autoscaling/v1/generated.pb.h"
#include "loops/await.h"
#include "sdk/jobs/job_manifest.h"
#include "sdk/jobs/job_submit.h"
#include "sdk/jobs/job_wait.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/queues/read_report.h"
#include "skiff/jobs.h"

namespace skiff::sdk {
namespace {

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
  SKIFF_ASSIGN_OR_RETURN(const SubmittedJob job, AsSleeper([&] {
                           return GuardHostCall([&] { return SubmitRun(this, options); });
                         }));
  return Job(this, job.ref.name, options.name_space);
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
  return AsSleeper(
      [&] { return AwaitJob(this, job, {.timeout = timeout, .advance_clock = true}); });
}

absl::StatusOr<JobResult> WorkloadCalls::WaitJob(const ObjectRef& job, absl::Duration timeout) {
  const bool explain = timeout > absl::ZeroDuration();
  return AsSleeper([&]() -> absl::StatusOr<JobResult> {
    absl::StatusOr<JobResult> result =
        AwaitJob(this, job, {.timeout = timeout, .explain = explain});
    if (explain || !absl::IsDeadlineExceeded(result.status())) return result;
    return WithParts([&](const OpenParts&) { return Told(result.status()); });
  });
}

absl::StatusOr<ClusterTraits> WorkloadCalls::Traits() {
  return With([](const OpenParts& parts) -> absl::StatusOr<ClusterTraits> {
    return ClusterTraits{.foreign = parts.target == RunTarget::kKubernetes,
                         .simulated = parts.target == RunTarget::kSimulated,
                         .virtual_clock = parts.options.clock == ClockKind::kVirtual,
                         .knows_blobs = parts.knows_blobs,
                         .connected = parts.connected};
  });
}

absl::Status WorkloadCalls::EnterObjects(absl::FunctionRef<void(Objects&)> call) {
  return WithParts([&](const OpenParts& parts) {
    call(parts.objects);
    return absl::OkStatus();
  });
}

absl::Status WorkloadCalls::PatchByUpdate(const ObjectRef& object, const std::string& patch) {
  return WorkloadCalls::Patch(object, patch, PatchType::kMerge).status();
}

absl::StatusOr<api::JsonValue> WorkloadCalls::QueueReport(const std::string& name_space,
                                                          const std::string& queue,
                                                          const std::string& job) {
  return UseObjects(
      [&](Objects& objects) { return ReadQueueReport(objects, name_space, queue, job); });
}

absl::Status WorkloadCalls::ExplainTimeout(const std::string& message, const ObjectRef& object,
                                           bool clock_was_still) {
  return WithParts([&](const OpenParts&) {
    return Told(WithCauses(absl::DeadlineExceededError(message), object, clock_was_still));
  });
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
        parts.objects, object, options.runtime == RuntimeKind::kFake && only_annotations,
        [this](const std::string& name_space, const std::string& queue, const std::string& job) {
          return QueueReport(name_space, queue, job);
        });
    if (!cause.empty()) append(cause);
    if (options.clock == ClockKind::kVirtual) {
      append(clock_was_still && !options.auto_advance
                 ? "the virtual clock stands still until it is advanced"
                 : "the virtual clock was advanced");
    }
    return absl::OkStatus();
  }).IgnoreError();
  return absl::DeadlineExceededError(message);
}

}  // namespace skiff::sdk
