#include "docker/streams/process_routes.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/pod_pause.h"
#include "base/status.h"
#include "docker/streams/node_stream.h"
#include "docker/streams/process_formats.h"
#include "docker/streams/relay.h"

namespace skiff::docker {
namespace {

constexpr absl::Duration kStatsInterval = absl::Seconds(1);
constexpr absl::Duration kLongestFreeze = absl::Seconds(30);

absl::Status RequestPause(Containers& containers, const std::string& id, bool paused) {
  const auto edit = [paused](metav1::ObjectMeta* meta) {
    if (paused) {
      (*meta->mutable_annotations())[kPausedAnnotation] = "true";
    } else {
      meta->mutable_annotations()->erase(kPausedAnnotation);
    }
    return absl::OkStatus();
  };
  return containers.Update(id, edit).status();
}

// Returns why the node has not frozen the container, if it has given up.
std::optional<std::string> PauseFailure(const Container& container) {
  for (const auto& condition : container.pod().status().conditions()) {
    if (condition.type() == kPausedCondition && condition.status() == "False" &&
        condition.reason() != kPauseOver) {
      return condition.message();
    }
  }
  return std::nullopt;
}

}  // namespace

absl::Status SetContainerPaused(Containers& containers, const Container& container, bool paused) {
  SKIFF_RETURN_IF_ERROR(RequestPause(containers, container.id, paused));
  const auto has_ended = [&](const Container& now) {
    return now.runs_ended >= container.runs_started;
  };
  const auto settled = containers.Await(
      container.id,
      [&](const Container& now) {
        return now.paused() == paused || has_ended(now) || (paused && PauseFailure(now));
      },
      kLongestFreeze);
  if (settled.ok() && (*settled)->paused() == paused) {
    containers.Emit(**settled, paused ? "pause" : "unpause");
    return absl::OkStatus();
  }
  if (paused) RequestPause(containers, container.id, false).IgnoreError();
  const std::string operation =
      absl::StrCat(paused ? "pause" : "unpause", " container ", container.name);
  SKIFF_RETURN_IF_ERROR(Annotate(settled.status(), operation));
  const std::optional<std::string> failure = PauseFailure(**settled);
  if (has_ended(**settled) || !failure) return NotRunningError(container);
  return absl::UnimplementedError(absl::StrCat("cannot ", operation, ": ", *failure));
}

void ProcessRoutes::AddRoutes(Router* router) {
  router->Add("GET", "/containers/{name}/top", this, &ProcessRoutes::Top);
  router->Add("GET", "/containers/{name}/stats", this, &ProcessRoutes::Stats);
  router->Add("POST", "/containers/{name}/pause", this, &ProcessRoutes::Pause);
  router->Add("POST", "/containers/{name}/unpause", this, &ProcessRoutes::Unpause);
}

absl::Status ProcessRoutes::Top(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(exchange.name()));
  SKIFF_RETURN_IF_ERROR(CheckRunning(*container));
  SKIFF_ASSIGN_OR_RETURN(
      const std::string report,
      CallNode(context_, *container, kMainContainer, {.kind = ContainerCall::Kind::kListProcesses},
               *exchange.cancellation()));
  SKIFF_ASSIGN_OR_RETURN(const Json reply,
                         FormatProcesses(report, exchange.Query("ps_args"), Now()));
  containers_->Emit(*container, "top");
  return exchange.SendJson(reply);
}

absl::StatusOr<Json> ProcessRoutes::Sample(const Container& container, const Json& previous,
                                           Exchange& exchange) {
  absl::StatusOr<std::string> report = std::string();
  if (container.running()) {
    report = CallNode(context_, container, kMainContainer,
                      {.kind = ContainerCall::Kind::kReadCounters}, *exchange.cancellation());
  }
  if (!report.ok() && !absl::IsAborted(report.status())) return report.status();
  Json sample = FormatStats(report.value_or(""), Now(), previous);
  sample.Member("name") = ToJson("/" + container.name);
  sample.Member("id") = ToJson(container.id);
  return sample;
}

absl::Status ProcessRoutes::Stats(Exchange& exchange) {
  const bool streams = exchange.QueryBool("stream", true);
  const bool one_shot = exchange.QueryBool("one-shot");
  if (streams && one_shot) {
    return absl::InvalidArgumentError("cannot have stream=true and one-shot=true");
  }
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(exchange.name()));
  SKIFF_ASSIGN_OR_RETURN(Json sample, Sample(*container, Json(), exchange));
  if (!streams && (one_shot || !container->running())) return exchange.SendJson(sample);
  if (streams) {
    SKIFF_RETURN_IF_ERROR(exchange.StartStream(kJsonType));
    SKIFF_RETURN_IF_ERROR(exchange.WriteJson(sample));
  }
  // A client needs two samples to compute the CPU's load.
  while (exchange.cancellation()->Sleep(kStatsInterval)) {
    const absl::StatusOr<ContainerPtr> now = containers_->Find(container->id);
    if (!now.ok()) return streams ? absl::OkStatus() : now.status();
    SKIFF_ASSIGN_OR_RETURN(sample, Sample(**now, sample, exchange));
    if (!streams) return exchange.SendJson(sample);
    SKIFF_RETURN_IF_ERROR(exchange.WriteJson(sample));
  }
  return absl::CancelledError();
}

absl::Status ProcessRoutes::Pause(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(exchange.name()));
  SKIFF_RETURN_IF_ERROR(CheckRunning(*container));
  if (container->paused()) {
    return absl::FailedPreconditionError(
        absl::StrCat("container ", container->id, " is already paused"));
  }
  SKIFF_RETURN_IF_ERROR(SetContainerPaused(*containers_, *container, true));
  return exchange.Send(204);
}

absl::Status ProcessRoutes::Unpause(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container, containers_->Find(exchange.name()));
  if (!container->paused()) {
    return absl::FailedPreconditionError(
        absl::StrCat("Container ", container->id, " is not paused"));
  }
  SKIFF_RETURN_IF_ERROR(SetContainerPaused(*containers_, *container, false));
  return exchange.Send(204);
}

}  // namespace skiff::docker
