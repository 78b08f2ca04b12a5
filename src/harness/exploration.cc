#include "harness/exploration.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "harness/process_activity.h"
#include "harness/test_routes.h"

namespace skiff::harness {
namespace {

using api::JsonValue;
using apiserver::RecordEntry;

// The second shows which fields differ without any fault.
constexpr size_t kUndisturbedRuns = 2;
constexpr absl::Duration kVirtualPatience = absl::Minutes(10);
constexpr absl::Duration kPatienceStep = absl::Milliseconds(100);
// An undisturbed run that ended early would spoil every comparison, so it gets this much longer.
constexpr absl::Duration kUndisturbedGrace = absl::Milliseconds(500);
// A supervisor restarts a program that has exited within this time, unless it has given up.
constexpr absl::Duration kRestartWait = absl::Seconds(3);
constexpr size_t kTimelineBefore = 5;
constexpr size_t kTimelineLength = 16;
constexpr size_t kMaxDifferenceLines = 20;

// The entries around the fault, without reads of the current state.
std::vector<std::string> TimelineOf(const apiserver::ClientRecord& record,
                                    const apiserver::FaultPoint& point) {
  std::vector<std::string> lines;
  size_t fault = 0;
  for (const RecordEntry& entry : record.entries()) {
    const bool reads =
        entry.type == RecordEntry::Type::kRead || entry.type == RecordEntry::Type::kWatch;
    const bool no_change =
        entry.type == RecordEntry::Type::kWrite && entry.number == 0 && entry.code / 100 == 2;
    if (no_change || (reads && !entry.stale && entry.code != 410)) continue;
    if (entry.type == RecordEntry::Type::kFault && entry.verb == point.Describe()) {
      fault = lines.size();
    }
    if (std::string text = entry.Text(); lines.empty() || lines.back() != text) {
      lines.push_back(std::move(text));
    }
  }
  const size_t first = fault - std::min(fault, kTimelineBefore);
  const size_t last = std::min(lines.size(), first + kTimelineLength);
  std::vector<std::string> out;
  if (first > 0) out.push_back(absl::StrCat("(", first, " earlier)"));
  for (size_t i = first; i < last; ++i) out.push_back(std::move(lines[i]));
  if (last < lines.size()) out.push_back(absl::StrCat("(", lines.size() - last, " later)"));
  return out;
}

std::vector<std::string> DifferenceLines(const std::vector<ObjectDifference>& differences) {
  std::vector<std::string> out;
  for (size_t i = 0; i < differences.size(); ++i) {
    if (out.size() >= kMaxDifferenceLines) {
      out.push_back(absl::StrCat("(", differences.size() - i, " more objects differ)"));
      break;
    }
    for (std::string& line : differences[i].Lines()) out.push_back(std::move(line));
  }
  return out;
}

// A restored cluster repeats its random numbers and revisions, but a fault shifts them. With other
// ones, the second undisturbed run shows what depends on them, such as a hash of a UID.
void VaryGeneratedValues(const TestApiParts& parts) {
  constexpr int kSkippedRevisions = 50;
  parts.control_plane->Reseed(~parts.cluster->seed());
  // Leases are neither recorded nor compared. If admission rejects this one, revisions repeat.
  for (int i = 0; i < kSkippedRevisions; ++i) {
    const std::string lease = absl::StrCat(
        R"({"apiVersion":"coordination.k8s.io/v1","kind":"Lease","spec":{"leaseTransitions":)", i,
        R"(},"metadata":{"name":"skiff-exploration","namespace":"kube-system"}})");
    if (!parts.cluster->Apply(lease).ok()) break;
  }
  parts.cluster->Delete({"leases.coordination.k8s.io", "kube-system", "skiff-exploration"})
      .IgnoreError();
}

JsonValue CountValue(size_t count) { return JsonValue::Number(static_cast<int64_t>(count)); }

}  // namespace

absl::StatusOr<std::unique_ptr<Exploration>> Exploration::Start(const TestApiParts* parts,
                                                                TestClients* clients,
                                                                ExplorationOptions options) {
  clients->ResetAll();
  SKIFF_RETURN_IF_ERROR(clients->Settle({.timeout = options.timeout}));
  SKIFF_ASSIGN_OR_RETURN(auto saved, parts->cluster->Save());
  return std::make_unique<Exploration>(parts, clients, std::move(options), std::move(saved));
}

Exploration::Exploration(const TestApiParts* parts, TestClients* clients,
                         ExplorationOptions options, std::shared_ptr<const SavedCluster> saved)
    : parts_(*parts),
      clients_(*clients),
      options_(std::move(options)),
      saved_(std::move(saved)),
      began_(clients->Now()),
      reader_(parts->control_plane->store().snapshot()) {
  settled_.ignore.patterns = later_.ignore.patterns = options_.ignore;
}

// In-process controllers start again within Cluster::Restore, so the fault is armed first.
absl::Status Exploration::Restore(const std::optional<apiserver::FaultPoint>& point) {
  names_watch_.reset();
  clients_.ResetAll();
  options_.client->Reset(point);
  return parts_.cluster->Restore(saved_);
}

absl::Status Exploration::End() { return Restore(std::nullopt); }

size_t Exploration::explored() const { return finished_ - std::min(finished_, kUndisturbedRuns); }

absl::StatusOr<JsonValue> Exploration::Next() {
  SKIFF_RETURN_IF_ERROR(broken_);
  if (running_) return absl::FailedPreconditionError("the current run has not been finished");
  const bool undisturbed = finished_ < kUndisturbedRuns;
  const bool spent = explored() > 0 && !options_.replay && options_.budget > absl::ZeroDuration() &&
                     clients_.Now() - began_ >= options_.budget;
  const bool done = !undisturbed && (spent || explored() == points_.size());
  JsonValue out = JsonValue::Object();
  out.Member("done") = JsonValue::Bool(done);
  out.Member("run") = CountValue(finished_ + (done ? 0 : 1));
  out.Member("runs") = CountValue(kUndisturbedRuns + points_.size());
  std::optional<apiserver::FaultPoint> point;
  if (!done && !undisturbed) point = points_[explored()];
  out.Member("point") = JsonValue::String(point ? point->ToString() : "");
  if (done) return out;
  SKIFF_RETURN_IF_ERROR(Restore(point));
  if (finished_ == 1) VaryGeneratedValues(parts_);
  names_ = std::make_shared<NameLog>();
  store::Store& store = parts_.control_plane->store();
  store::WatchSink sink;
  sink.on_events = [names = names_](const std::shared_ptr<const std::vector<store::Event>>& all) {
    for (const store::Event& event : *all) names->Add(*event.object);
  };
  sink.on_end = [](const absl::Status&) {};
  SKIFF_ASSIGN_OR_RETURN(names_watch_,
                         store.StartWatch("", store.snapshot()->revision(), std::move(sink)));
  running_ = true;
  return out;
}

absl::Status Exploration::Settle(bool rewind) {
  return clients_.Settle({.timeout = options_.timeout, .supervised = true, .rewind = rewind});
}

bool Exploration::ControlsTime() const {
  return parts_.virtual_clock && options_.client->in_process();
}

RunEnd Exploration::CurrentRun() const {
  return {parts_.control_plane->store().snapshot(),
          names_->ByUid(),
          {parts_.cluster->Now(), SystemClock().Now()}};
}

std::vector<ObjectDifference> Exploration::DifferencesFrom(const Reference& reference) {
  return CompareEndStates(reference.state, reader_.Read(CurrentRun(), reference.random),
                          reference.ignore);
}

absl::Status Exploration::AddReference(Reference* reference) {
  if (finished_ == 0) {
    reference->first_run = CurrentRun();
    return absl::OkStatus();
  }
  reference->random = reader_.FindRandomNames(reference->first_run, CurrentRun());
  reference->state = reader_.Read(reference->first_run, reference->random);
  for (const ObjectDifference& difference : DifferencesFrom(*reference)) {
    if (difference.fields.empty()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "two undisturbed runs end with different objects, so faults cannot be judged: ",
          difference.key, " exists ", difference.expected_count, " times in the first and ",
          difference.actual_count, " times in the second; make the scenario wait for the client, ",
          "raise the quiet period, or ignore the resource"));
    }
    for (const auto& field : difference.fields) {
      IgnoreRules::Varies& varies = reference->ignore.fields[{difference.key, field.path}];
      if (field.expected.empty() || field.actual.empty()) varies = IgnoreRules::Varies::kPresence;
    }
  }
  return absl::OkStatus();
}

absl::Status Exploration::ChoosePoints() {
  const apiserver::ClientRecord record = options_.client->record();
  if (record.truncated()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the client has more than ", apiserver::ClientRecord::kMaxEntries,
                     " requests and events in one run; shorten the scenario"));
  }
  points_ = record.Points();
  if (points_.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the client \"", options_.client->name(), "\" made no write and received no event, so ",
        "there is nothing to explore; check that the program uses the client's kubeconfig"));
  }
  std::erase_if(points_, [this](const apiserver::FaultPoint& point) {
    return !options_.faults.empty() && !options_.faults.contains(point.fault);
  });
  if (options_.replay) points_ = {*options_.replay};
  if (points_.empty()) {
    return absl::FailedPreconditionError(
        "none of the chosen faults has a point in this run, so there is nothing to explore");
  }
  return absl::OkStatus();
}

absl::Status Exploration::FinishUndisturbed() {
  if (!ControlsTime()) {
    SKIFF_RETURN_IF_ERROR(clients_.Pause(std::min(kUndisturbedGrace, options_.patience)));
    SKIFF_RETURN_IF_ERROR(Settle());
  }
  if (finished_ == 0) SKIFF_RETURN_IF_ERROR(ChoosePoints());
  SKIFF_RETURN_IF_ERROR(AddReference(&settled_));
  if (!ControlsTime()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(parts_.cluster->Advance(kVirtualPatience));
  SKIFF_RETURN_IF_ERROR(Settle());
  return AddReference(&later_);
}

// A timer of the client may yet repair a difference.
absl::StatusOr<std::vector<ObjectDifference>> Exploration::LastingDifferences() {
  auto differences = DifferencesFrom(settled_);
  if (differences.empty()) return differences;
  if (ControlsTime()) {
    SKIFF_RETURN_IF_ERROR(parts_.cluster->Advance(kVirtualPatience));
    SKIFF_RETURN_IF_ERROR(Settle());
    return DifferencesFrom(later_);
  }
  const absl::Duration deadline = clients_.Now() + options_.patience;
  while (!differences.empty() && clients_.Now() < deadline) {
    SKIFF_RETURN_IF_ERROR(clients_.Pause(kPatienceStep));
    SKIFF_RETURN_IF_ERROR(Settle());
    differences = DifferencesFrom(settled_);
  }
  return differences;
}

absl::StatusOr<bool> Exploration::ProgramStaysDown() {
  const int pid = options_.client->settings().pid;
  const absl::Duration deadline = clients_.Now() + kRestartWait;
  while (pid > 0 && options_.client->settings().pid == pid && HasProcessEnded(pid)) {
    if (clients_.Now() >= deadline) return true;
    SKIFF_RETURN_IF_ERROR(clients_.Pause(kPatienceStep));
  }
  return false;
}

absl::StatusOr<std::string> Exploration::FinishDisturbed(std::string error, bool was_behind) {
  SKIFF_ASSIGN_OR_RETURN(const bool is_down, ProgramStaysDown());
  if (is_down && error.empty()) error = "the program kept exiting";
  // A scenario may rightly fail if it checks for a reaction to events that were held back.
  if (was_behind && !is_down) return "inconclusive";
  Finding finding{points_[explored()], "failed", {}, {error}};
  if (error.empty()) {
    const auto differences = LastingDifferences();
    if (absl::IsDeadlineExceeded(differences.status())) {
      finding.differences = {std::string(differences.status().message())};
    } else if (!differences.ok()) {
      return differences.status();
    } else if (differences->empty()) {
      return options_.client->state().fired ? "same" : "not-reached";
    } else {
      finding.outcome = "different";
      finding.differences = DifferenceLines(*differences);
    }
  }
  finding.timeline = TimelineOf(options_.client->record(), finding.point);
  findings_.push_back(std::move(finding));
  return findings_.back().outcome;
}

absl::StatusOr<JsonValue> Exploration::Finish(std::string error) {
  if (!std::exchange(running_, false)) return absl::FailedPreconditionError("no run has begun");
  apiserver::TestClient& client = *options_.client;
  const bool was_behind = !error.empty() && client.state().behind;
  if (error.empty()) {
    // The last step of the scenario may be the one that reaches the point.
    absl::Status settled = Settle(/*rewind=*/true);
    if (client.ReleaseEvents() && settled.ok()) settled = Settle();
    if (!absl::IsDeadlineExceeded(settled)) SKIFF_RETURN_IF_ERROR(settled);
    error = std::string(settled.message());
  }
  const bool undisturbed = finished_ < kUndisturbedRuns;
  const size_t findings = findings_.size();
  absl::StatusOr<std::string> outcome = "reference";
  if (!undisturbed) {
    outcome = FinishDisturbed(error, was_behind);
  } else {
    broken_ = error.empty() ? FinishUndisturbed()
                            : absl::FailedPreconditionError("an undisturbed run failed: " + error);
  }
  // The program's last requests must not reach the next run.
  if (!client.in_process()) client.Stop();
  SKIFF_RETURN_IF_ERROR(broken_);
  SKIFF_RETURN_IF_ERROR(outcome.status());
  const std::string what =
      undisturbed ? "undisturbed" : absl::StrCat(points_[explored()].ToString(), ": ", *outcome);
  ++counts_[*outcome];
  ++finished_;
  elapsed_ = clients_.Now() - began_;
  JsonValue out = JsonValue::Object();
  out.Member("outcome") = JsonValue::String(*outcome);
  out.Member("progress") = JsonValue::String(
      absl::StrCat("[", finished_, "/", kUndisturbedRuns + points_.size(), "] ", what));
  out.Member("report") =
      JsonValue::String(findings_.size() > findings ? Describe(findings_.back()) : "");
  return out;
}

std::string Exploration::ReplayCommand(const Finding& finding) const {
  const std::string point = finding.point.ToString();
  const size_t place = options_.replay_command.rfind("{}");
  if (place == std::string::npos) return absl::StrCat("explore again with replay=", point);
  return std::string(options_.replay_command).replace(place, 2, point);
}

std::string Exploration::Describe(const Finding& finding) const {
  const auto indented = [](const std::vector<std::string>& lines) {
    std::string out;
    for (const std::string& line : lines) {
      absl::StrAppend(&out, "    ", absl::StrReplaceAll(line, {{"\n", "\n    "}}), "\n");
    }
    return out;
  };
  return absl::StrCat("FAIL ", finding.point.ToString(), ": ", finding.point.Describe(),
                      "\n  Timeline:\n", indented(finding.timeline),
                      finding.outcome == "failed" ? "  The run failed:\n" : "  Differences:\n",
                      indented(finding.differences), "Replay: ", ReplayCommand(finding), "\n");
}

bool Exploration::ReplayMissed() const {
  return options_.replay && (counts_.contains("not-reached") || counts_.contains("inconclusive"));
}

std::string Exploration::Summary() const {
  std::string out = absl::StrFormat("Explored %d of %d points in %.1f s", explored(),
                                    points_.size(), absl::ToDoubleSeconds(elapsed_));
  const char* separator = ": ";
  for (const auto& [outcome, count] : counts_) {
    if (outcome == "reference") continue;
    absl::StrAppend(&out, std::exchange(separator, ", "), count, " ", outcome);
  }
  out += ".\n";
  if (ReplayMissed()) {
    absl::StrAppend(&out, "The replay proves nothing: the run did not reach ",
                    options_.replay->ToString(), ", or its scenario failed while it lasted.\n");
  }
  if (explored() < points_.size()) {
    absl::StrAppend(&out, points_.size() - explored(),
                    " points were not explored; a larger time budget covers more.\n");
  }
  for (const std::string& pattern : settled_.random.Patterns()) {
    absl::StrAppend(
        &out, "Taken as a generated name, because it differs between undisturbed runs: ", pattern,
        "\n");
  }
  for (const auto& [field, varies] : settled_.ignore.fields) {
    const auto& [key, path] = field;
    absl::StrAppend(&out, "Ignored, because it differs between undisturbed runs: ", key, ": ", path,
                    "\n");
  }
  return out;
}

JsonValue Exploration::Report() const {
  JsonValue findings = JsonValue::Array();
  std::string report;
  for (const Finding& finding : findings_) {
    JsonValue& one = findings.items().emplace_back(JsonValue::Object());
    one.Member("point") = JsonValue::String(finding.point.ToString());
    one.Member("outcome") = JsonValue::String(finding.outcome);
    one.Member("timeline") = JsonStringArray(finding.timeline);
    one.Member("differences") = JsonStringArray(finding.differences);
    one.Member("replay") = JsonValue::String(ReplayCommand(finding));
    one.Member("report") = JsonValue::String(Describe(finding));
    absl::StrAppend(&report, Describe(finding), "\n");
  }
  JsonValue out = JsonValue::Object();
  const bool has_reference = finished_ >= kUndisturbedRuns;
  out.Member("passed") = JsonValue::Bool(has_reference && findings_.empty() && !ReplayMissed());
  out.Member("complete") = JsonValue::Bool(has_reference && explored() == points_.size());
  out.Member("runs") = CountValue(finished_);
  out.Member("points") = CountValue(points_.size());
  out.Member("explored") = CountValue(explored());
  out.Member("summary") = JsonValue::String(Summary());
  out.Member("report") = JsonValue::String(report + Summary());
  out.Member("findings") = std::move(findings);
  return out;
}

}  // namespace skiff::harness
