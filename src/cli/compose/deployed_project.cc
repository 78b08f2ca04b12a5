#include "cli/compose/deployed_project.h"

#include <algorithm>
#include <csignal>
#include <iostream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/add_ons.h"
#include "api/time.h"
#include "base/clock.h"
#include "base/missing_feature.h"
#include "base/status.h"
#include "cli/compose/conversion.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;

constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
// On a claim or a workload: the project's own name. Several give the same DNS label.
constexpr char kProjectAnnotation[] = "skiff.dev/compose-project";

const std::string& LabelOf(const JsonValue& object, absl::string_view key) {
  return MemberOf(MemberOf(object, "metadata"), "labels").TextOf(key);
}

std::string RestartsOf(const JsonValue& pod) {
  const auto& containers = MemberOf(MemberOf(pod, "status"), "containerStatuses").items();
  return containers.empty() ? "" : containers[0].TextOf("restartCount");
}

ContainerState Waiting(const JsonValue& cause) {
  return {.reason = cause.TextOf("reason"), .message = cause.TextOf("message")};
}

}  // namespace

std::string NamespaceOf(const Common& common, const Project& project) {
  const std::string& given = common.kubeconfig.name_space;
  return given.empty() ? DnsLabelOf(project.name) : given;
}

bool SleepUnlessInterrupted(absl::Duration duration) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  const timespec pause = absl::ToTimespec(duration);
  return sigtimedwait(&signals, nullptr, &pause) < 0;
}

const std::string& NameOf(const JsonValue& object) {
  return MemberOf(object, "metadata").TextOf("name");
}

const std::string& ServiceOf(const JsonValue& object) { return LabelOf(object, kServiceLabel); }

const JsonValue& AnnotationsOf(const JsonValue& object) {
  return MemberOf(MemberOf(object, "metadata"), "annotations");
}

const JsonValue& TemplateOf(const JsonValue& workload) {
  return MemberOf(MemberOf(workload, "spec"), "template");
}

ContainerState StateOf(const JsonValue& pod) {
  using Phase = ContainerState::Phase;
  const JsonValue& status = MemberOf(pod, "status");
  if (!MemberOf(pod, "metadata").TextOf("deletionTimestamp").empty()) return {Phase::kStopping};
  if (status.TextOf("reason") == kHostLimitationReason) return Waiting(status);
  for (const JsonValue& init : MemberOf(status, "initContainerStatuses").items()) {
    const JsonValue& waiting = MemberOf(MemberOf(init, "state"), "waiting");
    if (!waiting.is_null()) return Waiting(waiting);
  }
  for (const JsonValue& container : MemberOf(status, "containerStatuses").items()) {
    const JsonValue& state = MemberOf(container, "state");
    if (const JsonValue* ended = state.Find("terminated")) {
      return {.phase = Phase::kExited, .exit_code = ended->TextOf("exitCode")};
    }
    if (const JsonValue* waiting = state.Find("waiting")) return Waiting(*waiting);
    const JsonValue& spec = MemberOf(MemberOf(pod, "spec"), "containers").items().at(0);
    const bool ready = MemberOf(container, "ready").boolean();
    // Only the node knows whether the image has a health check.
    return {.phase = Phase::kRunning,
            .has_health_check = spec.Find("readinessProbe") != nullptr || !ready,
            .healthy = ready};
  }
  if (!status.TextOf("reason").empty()) return Waiting(status);
  for (const JsonValue& condition : MemberOf(status, "conditions").items()) {
    if (condition.TextOf("status") == "False") return Waiting(condition);
  }
  return {};
}

std::string DisplayText(const ContainerState& state) {
  using Phase = ContainerState::Phase;
  if (state.phase == Phase::kStopping) return "stopping";
  if (state.phase == Phase::kExited) return absl::StrCat("exited (", state.exit_code, ")");
  if (state.phase == Phase::kRunning) {
    if (!state.has_health_check) return "running";
    return state.healthy ? "running (healthy)" : "running (not healthy)";
  }
  if (state.reason.empty() && state.message.empty()) return "waiting";
  return absl::StrCat("waiting (", state.reason, state.message.empty() ? "" : ": ", state.message,
                      ")");
}

absl::StatusOr<DeployedProject> DeployedProject::Open(const Common& common,
                                                      const Project& project) {
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  DeployedProject out(std::move(session), project, NamespaceOf(common, project));
  SKIFF_RETURN_IF_ERROR(out.CheckProjectName());
  return out;
}

DeployedProject::DeployedProject(Session session, const Project& project, std::string name_space)
    : session_(std::move(session)),
      name_(DnsLabelOf(project.name)),
      own_name_(absl::AsciiStrToLower(project.name)),
      name_space_(std::move(name_space)) {}

absl::Status DeployedProject::CheckProjectName() {
  for (const char* kind : {"PersistentVolumeClaim", "Deployment", "DaemonSet", "Job"}) {
    const absl::StatusOr<std::vector<JsonValue>> objects = List(kind);
    // A command that changes this kind lists it again, and fails then.
    if (absl::IsPermissionDenied(objects.status())) continue;
    SKIFF_RETURN_IF_ERROR(objects.status());
    for (const JsonValue& object : *objects) {
      const std::string& other = AnnotationsOf(object).TextOf(kProjectAnnotation);
      if (other.empty() || other == own_name_) continue;
      return absl::AlreadyExistsError(absl::StrCat(
          "project ", own_name_, " needs the name ", name_, ", which project ", other, " has for ",
          kind, " ", NameOf(object), ": choose that project or another name with -p"));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> DeployedProject::PathOf(const std::string& kind,
                                                    const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<ResourceType> types, session_.Resolve(kind));
  return types.at(0).Path(name_space_, name);
}

absl::StatusOr<std::vector<JsonValue>> DeployedProject::List(const std::string& kind,
                                                             const std::string& service) {
  std::string selector = absl::StrCat(kProjectLabel, "=", name_);
  if (!service.empty()) absl::StrAppend(&selector, ",", kServiceLabel, "=", service);
  return Select(kind, selector);
}

absl::StatusOr<std::vector<JsonValue>> DeployedProject::ListAll(const std::string& kind) {
  return Select(kind, "");
}

bool DeployedProject::Owns(const JsonValue& object) const {
  return LabelOf(object, kProjectLabel) == name_;
}

absl::StatusOr<std::vector<JsonValue>> DeployedProject::Select(const std::string& kind,
                                                               const std::string& selector) {
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOf(kind));
  SKIFF_ASSIGN_OR_RETURN(const JsonValue list,
                         session_.client().GetJson(path + "?labelSelector=" + Escape(selector)));
  std::vector<JsonValue> out = MemberOf(list, "items").items();
  for (JsonValue& object : out) object.Member("kind") = JsonValue::String(kind);
  return out;
}

absl::Status DeployedProject::AwaitNoPods(absl::FunctionRef<bool(const std::string&)> matches,
                                          absl::Duration timeout) {
  return Await(timeout, [&]() -> absl::StatusOr<std::string> {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> pods, List("Pod"));
    for (const JsonValue& pod : pods) {
      if (matches(ServiceOf(pod))) return absl::StrCat("pod ", NameOf(pod), " is still stopping");
    }
    return "";
  });
}

bool DeployedProject::DisablesNetworkPolicy() {
  const auto range =
      session_.client().GetJson("/apis/networking.k8s.io/v1/servicecidrs/kubernetes");
  return range.ok() && api::AddOns::Decode(AnnotationsOf(*range).TextOf(api::kAddOnsAnnotation))
                           .IsDisabled(api::AddOn::kNetworkPolicy);
}

absl::Status DeployedProject::CreateNamespace() {
  // A user who may not read or create namespaces may still be allowed to use this one.
  const std::string path = "/api/v1/namespaces";
  if (!absl::IsNotFound(session_.client().GetJson(path + "/" + Escape(name_space_)).status())) {
    return absl::OkStatus();
  }
  const std::string body = R"({"metadata":{"name":)" + api::JsonString(name_space_) + "}}";
  return session_.client().Call("POST", path, body).status();
}

absl::Status DeployedProject::RecordNames(const JsonValue& claim, const std::string& volume) {
  JsonValue missing = JsonValue::Object();
  const auto add = [&](const char* key, const std::string& name) {
    if (AnnotationsOf(claim).TextOf(key).empty()) missing.Member(key) = JsonValue::String(name);
  };
  add(kNameAnnotation, volume);
  add(kProjectAnnotation, own_name_);
  if (missing.entries().empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOf("PersistentVolumeClaim", NameOf(claim)));
  const std::string patch =
      absl::StrCat(R"({"metadata":{"annotations":)", missing.ToString(), "}}");
  return Annotate(
      session_.client().Call("PATCH", path, patch, "application/merge-patch+json").status(),
      "PersistentVolumeClaim " + NameOf(claim));
}

absl::Status DeployedProject::Apply(JsonValue object) {
  const std::string label = absl::StrCat(object.TextOf("kind"), " ", NameOf(object));
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOf(object.TextOf("kind"), NameOf(object)));
  const absl::StatusOr<JsonValue> live = session_.client().GetJson(path);
  if (live.ok() && !Owns(*live)) {
    return absl::AlreadyExistsError(absl::StrCat(
        label, " in namespace ", name_space_,
        " does not belong to this project: choose another namespace with -n, or mark it external"));
  }
  const std::string own_name = AnnotationsOf(object).TextOf(kNameAnnotation);
  // A claim may have been enlarged, and cannot shrink.
  if (live.ok() && object.TextOf("kind") == "PersistentVolumeClaim") {
    return RecordNames(*live, own_name);
  }
  if (!own_name.empty()) {
    object.Member("metadata").Member("annotations").Member(kProjectAnnotation) =
        JsonValue::String(own_name_);
  }
  const auto reply =
      session_.client().Call("PATCH", path + "?fieldManager=skiff-compose&force=true",
                             object.ToString(), "application/apply-patch+yaml");
  return Annotate(reply.status(), label);
}

absl::Status DeployedProject::Delete(const JsonValue& object) {
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOf(object.TextOf("kind"), NameOf(object)));
  const auto reply = session_.client().Call("DELETE", path + "?propagationPolicy=Background");
  return absl::IsNotFound(reply.status()) ? absl::OkStatus() : reply.status();
}

absl::Status DeployedProject::Await(absl::Duration timeout,
                                    absl::FunctionRef<absl::StatusOr<std::string>()> obstacle) {
  const SystemClock clock;
  const absl::Duration deadline = clock.Monotonic() + timeout;
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const std::string text, obstacle());
    if (text.empty()) return absl::OkStatus();
    if (clock.Monotonic() > deadline) {
      return absl::DeadlineExceededError(
          absl::StrCat(text, " after ", absl::FormatDuration(timeout)));
    }
    if (!SleepUnlessInterrupted(kPollInterval)) return absl::CancelledError("interrupted: " + text);
  }
}

absl::Status DeployedProject::PrintNewLogs(const std::set<std::string>& services, int64_t tail) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JsonValue> pods, List("Pod"));
  for (const JsonValue& pod : pods) {
    if (!services.contains(ServiceOf(pod))) continue;
    SKIFF_ASSIGN_OR_RETURN(std::string path, PathOf("Pod", NameOf(pod)));
    absl::StrAppend(&path, "/log?timestamps=true&container=", ServiceOf(pod));
    LogPosition& position = logs_[NameOf(pod)];
    if (position.lines > 0)
      absl::StrAppend(&path, "&sinceTime=", Escape(api::FormatTime(position.time)));
    if (position.lines == 0 && tail >= 0)
      absl::StrAppend(&path, "&tailLines=", std::max<int64_t>(tail, 1));
    const auto reply = session_.client().Call("GET", path, "", "application/json", "*/*");
    // The container has not started yet, or the pod is gone.
    if (absl::IsInvalidArgument(reply.status()) || absl::IsNotFound(reply.status())) continue;
    SKIFF_RETURN_IF_ERROR(reply.status());
    int repeated = position.lines;
    const std::string restarts = RestartsOf(pod);
    // The reply begins with lines that were printed, unless they are no longer in the log.
    bool expects_known_line = position.lines > 0 && position.restarts == restarts;
    for (const absl::string_view line : absl::StrSplit(*reply, '\n', absl::SkipEmpty())) {
      const std::pair<std::string, std::string> parts =
          absl::StrSplit(line, absl::MaxSplits(' ', 1));
      absl::Time time;
      if (!absl::ParseTime(absl::RFC3339_full, parts.first, &time, nullptr)) continue;
      if (std::exchange(expects_known_line, false) && time > position.time) {
        std::cerr << "Warning: the log of service " << ServiceOf(pod)
                  << " was rotated or replaced before it was read; lines may be missing\n";
      }
      if (time < position.time || (time == position.time && repeated-- > 0)) continue;
      position = {time, time == position.time ? position.lines + 1 : 1, restarts};
      if (position.lines == 1) repeated = 0;
      // With a tail of 0, the last line is read only for its position.
      if (tail != 0) std::cout << ServiceOf(pod) << " | " << parts.second << "\n";
    }
  }
  std::cout << std::flush;
  return absl::OkStatus();
}

}  // namespace skiff::cli::compose
