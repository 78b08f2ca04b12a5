#include "docker/containers/start_failure.h"

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"

namespace skiff::docker {
namespace {

// A node may be about to become ready, or a claim about to be bound.
constexpr absl::Duration kSchedulingTimeout = absl::Seconds(15);
constexpr absl::Duration kSandboxTimeout = absl::Seconds(45);
// Another machine may have to copy a large image.
constexpr absl::Duration kStartTimeout = absl::Minutes(10);

std::string LastWarningOf(const Context& context, const Container& container) {
  const auto events = context.objects->List(
      {"events", context.name_space, "",
       absl::StrCat("type=Warning,involvedObject.uid=", container.object->meta().uid())});
  if (!events.ok() || events->items.empty()) return "the node has not responded";
  return events->items.back()->As<corev1::Event>().message();
}

}  // namespace

absl::Status ResultOfStart(const Container& container, int run) {
  if (container.status == ContainerStatus::kDead) {
    return absl::FailedPreconditionError(
        absl::StrCat("container ", container.name, " is dead: ", container.error));
  }
  if (container.runs_started < run) {
    return absl::FailedPreconditionError("container is marked for removal and cannot be started");
  }
  if (container.error.empty()) return absl::OkStatus();
  const std::string message = absl::StrCat("unable to start container process: ", container.error);
  return absl::StrContains(message, "exec: ") ? absl::InvalidArgumentError(message)
                                              : absl::InternalError(message);
}

absl::Status CheckPodProgress(const Context& context, const Container& container,
                              absl::Duration waited) {
  const auto& conditions = container.pod().status().conditions();
  const auto failure = [&](const std::string& why) {
    return absl::InternalError(
        absl::StrCat("cannot start the pod ", container.pod_name(), ": ", why));
  };
  const auto* scheduled = api::FindCondition(conditions, "PodScheduled");
  if (scheduled != nullptr && scheduled->status() == "False" && waited >= kSchedulingTimeout) {
    return failure(scheduled->message());
  }
  const auto* sandbox = api::FindCondition(conditions, "PodReadyToStartContainers");
  const bool has_sandbox = sandbox != nullptr && sandbox->status() == "True";
  if (waited < (has_sandbox ? kStartTimeout : kSandboxTimeout)) return absl::OkStatus();
  return failure(LastWarningOf(context, container));
}

}  // namespace skiff::docker
