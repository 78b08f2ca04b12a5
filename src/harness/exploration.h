// Runs a scenario undisturbed and then once for each point of each fault, and compares the end
// states. The caller runs the scenario and the program, between Next and Finish.
//
// Threads: one call at a time. Calls block, and must not be made on a loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/json_value.h"
#include "harness/end_state.h"
#include "harness/test_clients.h"

namespace skiff::harness {

// The body of POST /exploration in docs/test-api.md.
struct ExplorationOptions {
  TestClients::ClientPtr client;
  std::set<apiserver::ClientFault> faults;  // Empty: all.
  absl::Duration budget;                    // Zero: none.
  absl::Duration patience = absl::Seconds(5);
  absl::Duration timeout = absl::Seconds(60);
  std::vector<std::string> ignore;
  std::optional<apiserver::FaultPoint> replay;
  std::string replay_command;
};

class Exploration {
 public:
  // Saves the cluster, which every run then starts from. `parts` and `clients` outlive the result.
  static absl::StatusOr<std::unique_ptr<Exploration>> Start(const TestApiParts* parts,
                                                            TestClients* clients,
                                                            ExplorationOptions options);
  Exploration(const TestApiParts* parts, TestClients* clients, ExplorationOptions options,
              std::shared_ptr<const SavedCluster> saved);

  // The results are those of the routes. kFailedPrecondition: the call is out of turn, or the
  // undisturbed runs failed or disagree.
  absl::StatusOr<api::JsonValue> Next();
  absl::StatusOr<api::JsonValue> Finish(std::string error);
  api::JsonValue Report() const;
  // Restores the saved cluster.
  absl::Status End();

 private:
  struct Reference {
    RunEnd first_run;
    RandomNames random;
    EndState state;
    IgnoreRules ignore;
  };
  struct Finding {
    apiserver::FaultPoint point;
    std::string outcome;
    std::vector<std::string> timeline;
    std::vector<std::string> differences;
  };

  absl::Status Restore(const std::optional<apiserver::FaultPoint>& point);
  absl::Status Settle(bool rewind = false);
  RunEnd CurrentRun() const;
  std::vector<ObjectDifference> DifferencesFrom(const Reference& reference);
  // Whether the virtual clock moves all of the client's timers.
  bool ControlsTime() const;
  absl::Status FinishUndisturbed();
  absl::Status AddReference(Reference* reference);
  absl::Status ChoosePoints();
  absl::StatusOr<std::vector<ObjectDifference>> LastingDifferences();
  // Returns whether the client's process has exited and is not restarted.
  absl::StatusOr<bool> ProgramStaysDown();
  // Returns the outcome, and adds a finding if there is one.
  absl::StatusOr<std::string> FinishDisturbed(std::string error, bool was_behind);
  std::string ReplayCommand(const Finding& finding) const;
  std::string Describe(const Finding& finding) const;
  bool ReplayMissed() const;
  std::string Summary() const;
  size_t explored() const;

  const TestApiParts& parts_;
  TestClients& clients_;
  const ExplorationOptions options_;
  const std::shared_ptr<const SavedCluster> saved_;
  const absl::Duration began_;
  absl::Duration elapsed_;
  EndStateReader reader_;
  Reference settled_;  // When the undisturbed runs had settled.
  Reference later_;    // After kVirtualPatience more, if ControlsTime().
  std::vector<apiserver::FaultPoint> points_;
  size_t finished_ = 0;  // Runs, with the undisturbed ones.
  bool running_ = false;
  absl::Status broken_;                   // Why the undisturbed runs are of no use.
  std::map<std::string, size_t> counts_;  // By outcome.
  std::vector<Finding> findings_;
  std::shared_ptr<NameLog> names_;
  std::unique_ptr<store::Watch> names_watch_;
};

}  // namespace skiff::harness
