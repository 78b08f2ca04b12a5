#include "docker/containers/container_record.h"

#include <signal.h>

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/conditions.h"
#include "api/container_annotations.h"
#include "api/containers.h"
#include "api/on_demand.h"
#include "api/time.h"
#include "base/pod_pause.h"
#include "base/status.h"
#include "docker/http/json.h"
#include "runtime/signals.h"

namespace skiff::docker {
namespace {

constexpr size_t kIdDigits = 64;
constexpr int kKilledExitCode = 128 + SIGKILL;

int NumberAnnotation(const corev1::Pod& pod, const char* key) {
  int number = 0;
  return absl::SimpleAtoi(api::PodAnnotation(pod, key), &number) ? number : 0;
}

absl::Time TimeOrNever(absl::Time time) {
  return time > absl::UnixEpoch() ? time : absl::InfinitePast();
}

void ReadExit(const corev1::ContainerStateTerminated& exit, Container* container) {
  container->exit_code = exit.exit_code();
  container->oom_killed = exit.reason() == "OOMKilled";
  container->error = exit.reason() == "StartError" ? exit.message() : "";
  container->finished_at = TimeOrNever(api::ToAbsl(exit.finished_at()));
}

void ReadRuns(const corev1::ContainerStatus& status, Container* container) {
  const corev1::ContainerState& state = status.state();
  const bool has_exit = state.has_terminated() || status.last_state().has_terminated();
  if (!state.has_running() && !has_exit) return;
  const int run = status.restart_count() + 1;
  const int ended = state.has_running() ? run - 1 : run;
  if (run < container->runs_started || ended < container->runs_ended) return;
  const auto& exit = state.has_terminated() ? state.terminated() : status.last_state().terminated();
  if (ended > container->runs_ended) ReadExit(exit, container);
  container->runs_started = run;
  container->runs_ended = ended;
  const auto report = api::ProcessReportOf(container->pod()).value_or(api::ProcessReport());
  container->pid = report.pid;
  if (state.has_running()) container->error.clear();
  container->started_at = std::max(container->started_at, TimeOrNever(report.started_at));
  if (report.run == ended && report.finished_at > absl::UnixEpoch()) {
    container->finished_at = report.finished_at;
  }
}

void EndRun(Container* container) {
  if (container->running()) container->exit_code = kKilledExitCode;
  container->runs_ended = container->runs_started;
  container->pid = 0;
}

// Returns why the container can never run again, or "".
std::string WhyDead(const corev1::Pod& pod) {
  const corev1::PodStatus& status = pod.status();
  if (status.phase() == "Failed" || status.phase() == "Succeeded") {
    return absl::StrCat("its pod has ended: ", status.reason(), ": ", status.message());
  }
  if (!status.container_statuses().empty() && !api::ProcessReportOf(pod)) {
    return absl::StrCat("the node ", pod.spec().node_name(),
                        " runs a release of Skiff without Docker containers: upgrade it");
  }
  return "";
}

bool PolicyRestarts(const Container& container) {
  if (!container.error.empty()) return false;
  if (NumberAnnotation(container.pod(), kStoppedRunAnnotation) >= container.runs_ended)
    return false;
  const std::string policy = RestartPolicyOf(container);
  if (policy != "on-failure") return policy != "no";
  const int64_t most = IntOf(MemberOf(container.host_config, "RestartPolicy"), "MaximumRetryCount");
  // The count already includes a restart that has been requested.
  const bool requested = api::RequestedRuns(container.pod()) > container.runs_started;
  return container.exit_code != 0 &&
         (most == 0 || container.restart_count - (requested ? 1 : 0) < most);
}

}  // namespace

absl::string_view NameOf(ContainerStatus status) {
  constexpr absl::string_view kNames[] = {"created", "running",  "paused", "restarting",
                                          "exited",  "removing", "dead"};
  return kNames[static_cast<int>(status)];
}

const Json& MemberOf(const Json& object, absl::string_view name) {
  static const Json& kNull = *new Json();
  const Json* found = object.Find(name);
  return found == nullptr ? kNull : *found;
}

int64_t IntOf(const Json& object, absl::string_view name) {
  int64_t number = 0;
  return absl::SimpleAtoi(object.TextOf(name), &number) ? number : 0;
}

std::vector<std::string> StringsOf(const Json& object, absl::string_view name) {
  std::vector<std::string> out;
  for (const Json& item : MemberOf(object, name).items()) out.push_back(item.text());
  return out;
}

std::string EncodeRecord(const ContainerRecord& record) {
  return JsonObject({{"Id", record.id},
                     {"Name", record.name},
                     {"Created", absl::ToUnixNanos(record.created)},
                     {"Image", record.image_id},
                     {"Config", record.config},
                     {"HostConfig", record.host_config},
                     {"NetworkingConfig", record.networking_config}})
      .ToString();
}

absl::StatusOr<ContainerRecord> DecodeRecord(absl::string_view text) {
  SKIFF_ASSIGN_OR_RETURN(Json json, Json::Parse(text));
  if (!json.is_object()) return absl::InvalidArgumentError("the record is not a JSON object");
  ContainerRecord record;
  record.id = json.TextOf("Id");
  SKIFF_ASSIGN_OR_RETURN(record.name, CleanContainerName(json.TextOf("Name")));
  record.created = absl::FromUnixNanos(IntOf(json, "Created"));
  record.image_id = json.TextOf("Image");
  record.config = std::move(json.Member("Config"));
  record.host_config = std::move(json.Member("HostConfig"));
  record.networking_config = std::move(json.Member("NetworkingConfig"));
  if (record.id.size() != kIdDigits || !record.config.is_object() ||
      !record.host_config.is_object()) {
    return absl::InvalidArgumentError("the record lacks Id, Config or HostConfig");
  }
  SummarizeSettings(&record);
  return record;
}

void SummarizeSettings(ContainerRecord* record) {
  record->labels.clear();
  for (const auto& [key, value] : MemberOf(record->config, "Labels").entries()) {
    record->labels[key] = value.text();
  }
  record->tty = MemberOf(record->config, "Tty").boolean();
  record->open_stdin = MemberOf(record->config, "OpenStdin").boolean();
  record->stdin_once = MemberOf(record->config, "StdinOnce").boolean();
  record->auto_remove = MemberOf(record->host_config, "AutoRemove").boolean();
}

absl::StatusOr<std::string> CleanContainerName(absl::string_view name) {
  const absl::string_view bare = absl::StripPrefix(name, "/");
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '.' || c == '-';
  };
  if (bare.size() >= 2 && absl::ascii_isalnum(bare[0]) && absl::c_all_of(bare, is_allowed)) {
    return std::string(bare);
  }
  return absl::InvalidArgumentError(absl::StrCat("Invalid container name (", name,
                                                 "), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed"));
}

void ReadState(Container* container) {
  const corev1::Pod& pod = container->pod();
  if (const auto* status = api::FindContainerStatus(pod, kMainContainer)) {
    ReadRuns(*status, container);
  }
  container->restart_count = NumberAnnotation(pod, kRestartsAnnotation);
  const bool deleting = pod.metadata().has_deletion_timestamp();
  if (std::string why = deleting ? "" : WhyDead(pod); !why.empty()) {
    EndRun(container);
    container->error = std::move(why);
    container->status = ContainerStatus::kDead;
  } else if (container->running()) {
    const auto* paused = api::FindCondition(pod.status().conditions(), kPausedCondition);
    container->status = paused != nullptr && paused->status() == "True" ? ContainerStatus::kPaused
                                                                        : ContainerStatus::kRunning;
  } else if (deleting) {
    container->status = ContainerStatus::kRemoving;
  } else if (container->started_at == absl::InfinitePast() &&
             (container->runs_ended == 0 || !container->error.empty())) {
    container->status = ContainerStatus::kCreated;
  } else {
    container->status =
        PolicyRestarts(*container) ? ContainerStatus::kRestarting : ContainerStatus::kExited;
  }
}

void ReadStateOfDeletedPod(Container* container) {
  ReadState(container);
  EndRun(container);
  container->status = ContainerStatus::kRemoving;
}

std::string RestartPolicyOf(const ContainerRecord& record) {
  const std::string& name = MemberOf(record.host_config, "RestartPolicy").TextOf("Name");
  return name.empty() ? "no" : name;
}

absl::Duration NextRestartDelay(absl::Duration previous, absl::Duration run_time) {
  constexpr absl::Duration kFirst = absl::Milliseconds(100);
  if (run_time >= absl::Seconds(10)) return kFirst;
  return std::clamp(previous * 2, kFirst, absl::Minutes(1));
}

int StopSignalOf(const ContainerRecord& record) {
  return runtime::ParseSignal(record.config.TextOf("StopSignal")).value_or(SIGTERM);
}

absl::Duration StopTimeoutOf(const ContainerRecord& record) {
  if (MemberOf(record.config, "StopTimeout").is_null()) return absl::Seconds(10);
  const int64_t seconds = IntOf(record.config, "StopTimeout");
  return seconds < 0 ? absl::InfiniteDuration() : absl::Seconds(seconds);
}

std::vector<std::string> CommandOf(const ContainerRecord& record) {
  std::vector<std::string> words = StringsOf(record.config, "Entrypoint");
  for (std::string& word : StringsOf(record.config, "Cmd")) words.push_back(std::move(word));
  return words;
}

}  // namespace skiff::docker
