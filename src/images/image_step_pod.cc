#include "images/image_step_pod.h"

#include <unistd.h>

#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/containers.h"
#include "api/variable_references.h"
#include "base/status.h"
#include "client/node_features.h"
#include "images/stream_reader.h"
#include "runtime/image/digest.h"
#include "runtime/image/manifest.h"
#include "sdk/egress/egress_calls.h"
#include "sdk/egress/egress_options.h"
#include "sdk/images/image_definition.h"
#include "sdk/images/pip_files.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/queues/read_report.h"

namespace skiff::images {
namespace {

constexpr size_t kKeptStepOutputBytes = 8 << 10;
constexpr absl::Duration kStepCancellationInterval = absl::Milliseconds(200);
constexpr absl::Duration kStepRefusalsTimeout = absl::Seconds(10);
constexpr int kIntervalsBetweenReports = 25;

const corev1::ContainerState& StepStateOf(const corev1::Pod& pod) {
  const corev1::ContainerStatus* const status = api::FindContainerStatus(pod, kStepContainer);
  return status == nullptr ? corev1::ContainerState::default_instance() : status->state();
}

// A waiting reason other than these is a failure that the node would retry for ever.
bool StepHasEnded(const corev1::Pod& pod) {
  const std::string& waiting = StepStateOf(pod).waiting().reason();
  return StepStateOf(pod).has_terminated() || pod.status().phase() == "Failed" ||
         (!waiting.empty() && waiting != "ContainerCreating" && waiting != "PodInitializing");
}

bool StepHasStarted(const corev1::Pod& pod) {
  return StepStateOf(pod).has_running() || StepHasEnded(pod);
}

// Returns "" if the command has succeeded.
std::string FailureOfStep(const corev1::Pod& pod) {
  const corev1::ContainerState& state = StepStateOf(pod);
  if (!pod.status().reason().empty()) {
    return absl::StrCat("was stopped: ", pod.status().reason(), ": ", pod.status().message());
  }
  if (!state.has_terminated()) {
    return absl::StrCat("cannot start: ", state.waiting().reason(), ": ",
                        state.waiting().message());
  }
  const corev1::ContainerStateTerminated& end = state.terminated();
  if (end.exit_code() == 0) return "";
  if (end.reason() == "StartError") return "cannot start: " + end.message();
  return absl::StrCat("exited with code ", end.exit_code(),
                      end.reason() == "Error" ? "" : " (" + end.reason() + ")");
}

class StepPod {
 public:
  StepPod(const ImageTask& task, const std::string& name_space, const std::string& name)
      : task_(task), ref_{"pods", name_space, name} {}

  absl::Status Create(const std::string& manifest) {
    absl::Status created = task_.objects->Create(manifest, ref_.name_space).status();
    if (!absl::IsAlreadyExists(created)) return created;
    SKIFF_RETURN_IF_ERROR(Delete());
    return task_.objects->Create(manifest, ref_.name_space).status();
  }

  absl::Status Delete() { return task_.objects->Delete(ref_, 0); }

  absl::StatusOr<std::string> Finish(const std::string& subject, SaveStep save) {
    SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr object, Await(StepHasStarted));
    if (!StepStateOf(object->As<corev1::Pod>()).has_waiting()) {
      const absl::Status followed = FollowOutput(object->As<corev1::Pod>());
      if (absl::IsCancelled(followed)) return followed;
      if (!followed.ok())
        task_.progress(absl::StrCat("no more output: ", followed.message(), "\n"));
    }
    SKIFF_ASSIGN_OR_RETURN(object, Await(StepHasEnded));
    const auto& pod = object->As<corev1::Pod>();
    if (const std::string failure = FailureOfStep(pod); !failure.empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat(subject, " ", failure, DescribeRefusals(*object),
                       output_.empty() ? "" : "; its output ends with:\n", PrintableOutput()));
    }
    return save(pod);
  }

 private:
  // Returns "" if there are none, or if they cannot be read.
  std::string DescribeRefusals(const api::Object& pod) const {
    constexpr size_t kMostShown = 10;
    const Refusals refusals =
        sdk::ListRefusals(*task_.objects, pod, kStepRefusalsTimeout).value_or(Refusals());
    std::string out;
    for (size_t i = 0; i < refusals.entries.size(); ++i) {
      if (i == kMostShown) return out + " and more";
      absl::StrAppend(&out, i == 0 ? "; its network refused " : ", ",
                      refusals.entries[i].destination, " (", refusals.entries[i].kind, ")");
    }
    return out;
  }

  // A message must be UTF-8, which a JSON string ensures.
  std::string PrintableOutput() const {
    const auto text = api::JsonValue::Parse(api::JsonString(output_));
    return absl::StrReplaceAll(absl::StripTrailingAsciiWhitespace(text.ok() ? text->text() : ""),
                               {{absl::string_view("\0", 1), ""}});
  }

  absl::StatusOr<api::ObjectPtr> Await(bool (*holds)(const corev1::Pod&)) {
    for (int interval = 1; !task_.cancellation->cancelled(); ++interval) {
      const absl::Status status = task_.objects->WaitUntil(
          ref_, [holds](const api::Object& pod) { return holds(pod.As<corev1::Pod>()); },
          "the step", kStepCancellationInterval);
      if (status.ok()) return task_.objects->Get(ref_);
      if (absl::IsNotFound(status)) return absl::AbortedError("its pod was deleted");
      if (!absl::IsDeadlineExceeded(status)) return status;
      if (interval % kIntervalsBetweenReports != 0) continue;
      const auto read_queue = std::bind_front(sdk::ReadQueueReport, std::ref(*task_.objects));
      task_.progress(absl::StrCat(
          "waiting: ", sdk::ExplainPods(*task_.objects, ref_, false, read_queue), "\n"));
    }
    return absl::CancelledError("it was cancelled");
  }

  absl::Status FollowOutput(const corev1::Pod& pod) {
    client::NodeApi* const node = task_.nodes->Find(pod.spec().node_name());
    if (node == nullptr) return absl::UnavailableError("the pod's node cannot be reached");
    StreamReader reader(task_.loop, task_.cancellation);
    const std::shared_ptr<StreamReader::Feed> feed = reader.feed();
    client::LogOptions options;
    options.container = kStepContainer;
    options.follow = true;
    node->StreamLogs(ref_.name_space, ref_.name, std::move(options), task_.loop,
                     {[feed](std::string data) { feed->Push(std::move(data)); },
                      [feed](absl::Status status) { feed->End(std::move(status)); }},
                     [feed](absl::StatusOr<std::unique_ptr<client::LogStream>> opened) {
                       if (!opened.ok()) return feed->End(opened.status());
                       const std::shared_ptr<client::LogStream> stream = *std::move(opened);
                       feed->Attach([stream](bool paused) { stream->Pause(paused); });
                     });
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, reader.Read());
      if (piece.empty()) break;
      task_.progress(std::string(piece));
      absl::StrAppend(&output_, piece);
      output_.erase(0, output_.size() - std::min(output_.size(), kKeptStepOutputBytes));
    }
    if (!output_.empty() && output_.back() != '\n') task_.progress("\n");
    return absl::OkStatus();
  }

  const ImageTask& task_;
  const ObjectRef ref_;
  std::string output_;  // Its end.
};

}  // namespace

std::string StepPodName(const runtime::ImageStore& store, const std::string& key) {
  char host[256] = "";
  gethostname(host, sizeof host - 1);
  return "image-build-" +
         runtime::DigestHex(runtime::DigestOf(absl::StrCat(host, store.dir(), key))).substr(0, 16);
}

std::unique_ptr<corev1::Pod> NewStepPod(const std::string& name, const std::string& image,
                                        const sdk::StepCommand& command) {
  auto pod = std::make_unique<corev1::Pod>();
  pod->mutable_metadata()->set_name(name);
  (*pod->mutable_metadata()->mutable_labels())[kImageBuildLabel] = "true";
  (*pod->mutable_metadata()->mutable_annotations())[kKeepFilesAnnotation] = "true";
  corev1::PodSpec* const spec = pod->mutable_spec();
  spec->set_restart_policy("Never");
  spec->set_runtime_class_name("linux");
  spec->set_termination_grace_period_seconds(0);
  spec->set_automount_service_account_token(false);
  spec->set_enable_service_links(false);
  (*spec->mutable_node_selector())["kubernetes.io/arch"] = runtime::NativePlatform().architecture;
  corev1::Container* const container = spec->add_containers();
  container->set_name(kStepContainer);
  container->set_image(image);
  container->mutable_security_context()->set_run_as_user(0);
  container->mutable_security_context()->set_run_as_group(0);
  for (const std::string& word : command.words) {
    container->add_command(api::EscapeVariableReferences(word));
  }
  for (const auto& [key, value] : command.env) {
    corev1::EnvVar* const variable = container->add_env();
    variable->set_name(key);
    variable->set_value(api::EscapeVariableReferences(value));
  }
  return pod;
}

absl::StatusOr<std::string> RunStepPod(const ImageTask& task, const std::string& name_space,
                                       std::unique_ptr<corev1::Pod> manifest,
                                       const std::string& subject, SaveStep save) {
  const std::string name = manifest->metadata().name();
  StepPod pod(task, name_space, name);
  SKIFF_RETURN_IF_ERROR(pod.Create(*api::Object::Make(std::move(manifest))->Json()));
  absl::StatusOr<std::string> saved = pod.Finish(subject, save);
  if (const absl::Status deleted = pod.Delete(); !deleted.ok()) {
    task.progress(absl::StrCat("cannot delete pod ", name, ": ", deleted.message(), "\n"));
  }
  return saved;
}

absl::StatusOr<std::string> RunStepInPod(const ImageTask& task, const StepPodRequest& request) {
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, task.store()->Find(request.image));
  const sdk::StepCommand command = sdk::CommandOfImageStep(request.step);
  std::unique_ptr<corev1::Pod> pod = NewStepPod(request.name, request.image, command);
  // Other steps can also run on a worker that does not know this annotation.
  if (!image.volumes.empty()) {
    (*pod->mutable_metadata()->mutable_annotations())[client::kKeepVolumesAnnotation] = "true";
  }
  corev1::PodSpec* const spec = pod->mutable_spec();
  corev1::Container* const container = spec->mutable_containers(0);
  for (const std::string& secret : request.step.secrets) {
    container->add_env_from()->mutable_secret_ref()->mutable_local_object_reference()->set_name(
        secret);
  }
  if (!request.pip_files.empty()) {
    corev1::Volume* const volume = spec->add_volumes();
    volume->set_name("pip-files");
    volume->mutable_volume_source()->mutable_image()->set_reference(request.pip_files);
    corev1::VolumeMount* const mount = container->add_volume_mounts();
    mount->set_name(volume->name());
    mount->set_mount_path(sdk::kPipFilesDir);
  }
  SKIFF_RETURN_IF_ERROR(
      sdk::ApplyEgress(request.step.egress.value_or(Egress::All()), pod->mutable_metadata(), spec));
  return RunStepPod(task, request.name_space, std::move(pod),
                    absl::StrCat("the command `", absl::StrJoin(command.words, " "), "`"),
                    [&](const corev1::Pod& ended) {
                      return SnapshotContainer(task, ended, kStepContainer,
                                               sdk::DescribeImageStep(request.step),
                                               request.naming);
                    });
}

}  // namespace skiff::images
