#include "runtime/linux/attempt_state.h"

#include <signal.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "runtime/linux/head_process.h"
#include "runtime/linux/pod_process.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

constexpr size_t kMaxTermination = 4096;
constexpr int kKilledExitCode = 128 + SIGKILL;
constexpr absl::Duration kLongestRecordsOrder = absl::Seconds(2);

// The end of a container's log, whose lines begin with a time, a stream and a tag: as much as
// kubelets take for a message.
std::string LastSaid(const std::string& log) {
  constexpr size_t kMostBytes = 2048;
  constexpr size_t kMostLines = 80;
  if (log.empty()) return "";
  const std::string end = ReadRecordEnd(log, 8 * kMostBytes);
  const std::vector<absl::string_view> lines = absl::StrSplit(end, '\n', absl::SkipEmpty());
  std::string out;
  for (size_t i = lines.size() - std::min(lines.size(), kMostLines); i < lines.size(); ++i) {
    const std::vector<absl::string_view> parts = absl::StrSplit(lines[i], absl::MaxSplits(' ', 3));
    if (parts.size() == 4) absl::StrAppend(&out, parts[3], parts[2] == "F" ? "\n" : "");
  }
  return out.substr(out.size() - std::min(out.size(), kMostBytes));
}

bool ParseRunRecord(const std::string& text, ContainerState* state) {
  int64_t pid = 0;
  int64_t nanos = 0;
  if (sscanf(text.c_str(), "%ld %ld", &pid, &nanos) != 2) return false;
  state->pid = pid;
  state->started_at = absl::FromUnixNanos(nanos);
  state->phase = ContainerPhase::kRunning;
  return true;
}

bool ParseExitRecord(const std::string& text, ContainerState* state) {
  int64_t nanos = 0;
  int cause = 0;
  // Shims before version 7 write three fields.
  if (sscanf(text.c_str(), "%d %d %ld %d %ld %ld", &state->exit_code, &state->signal, &nanos,
             &cause, &state->unlogged_bytes, &state->log_file_bytes) < 3) {
    return false;
  }
  state->stop_cause = static_cast<StopCause>(cause);
  state->finished_at = absl::FromUnixNanos(nanos);
  state->phase = ContainerPhase::kExited;
  return true;
}

// Completes the state of an attempt that has no exit record, in a pod whose shim runs. Returns
// true if the attempt has ended and its result is lost.
bool AskShimForRecords(const AttemptLocation& location, const std::string& base,
                       const std::string& group, ContainerState* state, absl::Status* error) {
  if (state->phase == ContainerPhase::kRunning &&
      !absl::IsNotFound(PodProcess::OfContainer(state->pid, location.pod_dir, group).status())) {
    return false;
  }
  const absl::StatusOr<std::string> answer =
      OrderHead(location.pod_dir, {"records", location.container, absl::StrCat(location.attempt)},
                kLongestRecordsOrder);
  if (!answer.ok()) return false;  // A later read finds out.
  if (absl::StartsWith(*answer, "ok ")) {
    ParseRunRecord(answer->substr(3), state);
    ParseExitRecord(answer->substr(answer->find('\n') + 1), state);
    return false;
  }
  // A shim of any version has tried to write the record before it answers the next order.
  ParseRunRecord(ReadRecord(base + ".run", error), state);
  return !ParseExitRecord(ReadRecord(base + ".exit", error), state);
}

// For a container that ended without an exit record. It never counts as a success.
void MarkKilled(const std::string& base, ContainerState* state) {
  struct stat record {};
  if (state->phase == ContainerPhase::kCreated && (stat((base + ".run").c_str(), &record) == 0 ||
                                                   stat((base + ".exit").c_str(), &record) == 0)) {
    state->started_at = absl::TimeFromTimespec(record.st_mtim);
  }
  state->phase = ContainerPhase::kExited;
  state->exit_code = kKilledExitCode;
  state->signal = SIGKILL;
  state->stop_cause = StopCause::kUnrecorded;
  state->finished_at = state->started_at;
}

}  // namespace

absl::StatusOr<AttemptState> ReadAttempt(const AttemptLocation& location, const Cgroups& cgroups,
                                         bool pod_alive) {
  const std::string base =
      absl::StrCat(location.pod_dir, "/", location.container, ".", location.attempt);
  absl::Status error;
  AttemptState out;
  ContainerState& state = out.state;
  state.name = location.container;
  state.attempt = location.attempt;
  const std::vector<std::string> image = absl::StrSplit(ReadRecord(base + "/image", &error), '\n');
  if (image.size() > 1) state.image_id = image[0];
  if (image.size() > 4 && !image[4].empty()) state.image_id = image[4];
  if (image.size() > 1) state.image = image[1];
  if (image.size() > 2) state.user = ParseUser(image[2]);
  const bool has_run_record = ParseRunRecord(ReadRecord(base + ".run", &error), &state);
  const bool has_exit_record = ParseExitRecord(ReadRecord(base + ".exit", &error), &state);
  SKIFF_RETURN_IF_ERROR(error);
  bool lost = !has_exit_record && !has_run_record;
  if (!has_exit_record && pod_alive) {
    lost =
        AskShimForRecords(location, base, cgroups.usable() ? location.group : "", &state, &error);
  }
  // A shim that is killed takes its containers with it, and cannot record that.
  const bool killed = !has_exit_record && (lost || !pod_alive);
  if (killed) MarkKilled(base, &state);
  if (state.phase != ContainerPhase::kExited) return out;
  state.pid = 0;
  if (std::string failure = ReadRecord(base + "/failure", &error); !failure.empty()) {
    state.reason = "StartError";
    state.message = std::move(failure);
    state.started_at = state.finished_at;
    return out;
  }
  if (state.started_at == absl::InfinitePast()) state.started_at = state.finished_at;
  state.oom_killed =
      state.exit_code == kKilledExitCode && cgroups.OomKills(location.group, &error) > 0;
  state.reason = state.oom_killed       ? "OOMKilled"
                 : lost                 ? "ContainerStatusUnknown"
                 : state.exit_code == 0 ? "Completed"
                                        : "Error";
  state.message = lost ? "The record of how the container ended was lost"
                       : ReadRecordEnd(base + "/termination", kMaxTermination, &error);
  if (state.message.empty() && state.exit_code != 0) {
    state.message = LastSaid(ReadRecord(base + "/log", &error));
  }
  SKIFF_RETURN_IF_ERROR(error);
  out.is_final = !killed || (pod_alive && has_run_record);
  return out;
}

}  // namespace skiff::runtime
