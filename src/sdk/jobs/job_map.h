// `map`: one Job for each item, with a bounded number of them at a time.
//
// An item is in flight from Submit until its result has been taken, so a slow item of an ordered
// map bounds the results that wait behind it. A Job is deleted once its result has been read.
//
// Threads: as Operation.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "sdk/jobs/job_report.h"
#include "sdk/jobs/job_tracker.h"

namespace skiff::sdk {

inline constexpr char kMapLabel[] = "skiff.dev/map";

struct MapItem {
  size_t index = 0;
  absl::StatusOr<JobReport> job;  // An error if the item got no Job.
  std::string error;              // As MapResult::error.
};

// Returns why the standard output of a Job is not the item's value; empty if it is.
std::string MapErrorOf(const JobOutput& job);

// kInvalidArgument: `max_in_flight` is 0.
absl::Status CheckMapOptions(const MapOptions& options);

class MapOperation final : public Operation<MapItem> {
 public:
  // The options have passed CheckMapOptions.
  MapOperation(ClusterAccess* cluster, const MapOptions& options);

  // Returns a result if one is ready, and otherwise kNeedsInput while there is room and EndInput
  // has not been called. Without items in flight, the map is then done.
  absl::StatusOr<Result> Step() override;
  // Deletes the Jobs that are left.
  void Cancel() override;

  bool has_room() const { return submitted_ - taken_ < options_.max_in_flight; }
  // Creates the Job of the next item. An error of the item becomes its result; the call itself
  // fails only if there is no room (kFailedPrecondition), or if no item could succeed.
  absl::Status Submit(RunOptions run);
  // Gives the next item `why` as its result.
  absl::Status Skip(absl::Status why);
  void EndInput() { asks_for_input_ = false; }

 private:
  absl::Status CheckRoom() const;
  std::optional<MapItem> TakeReady();
  absl::StatusOr<MapItem> Collect(const api::ObjectPtr& job);

  ClusterAccess* const cluster_;
  const MapOptions options_;
  const std::string identity_;  // The value of kMapLabel.
  JobTracker tracker_;
  std::set<std::string> name_spaces_;      // Those that are watched.
  std::map<std::string, size_t> indexes_;  // Of the Jobs that exist, by UID.
  std::map<size_t, MapItem> ready_;
  size_t submitted_ = 0;
  size_t taken_ = 0;
  bool asks_for_input_ = true;
  bool may_have_lost_job_ = false;  // The response to a creation did not come.
};

}  // namespace skiff::sdk
