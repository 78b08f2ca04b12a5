// What the commands for uploads and Jobs share: the connection, standard input as a source, and a
// transfer's progress bar.
//
// Threads: one at a time.
#pragma once

#include <csignal>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "cli/commands.h"
#include "skiff/cluster.h"

namespace skiff::cli {

// Its default_namespace() is that of --namespace, or else of the context.
absl::StatusOr<std::unique_ptr<Cluster>> ConnectCluster(const Common& common);

// A local path, or standard input for "-".
Input InputOfArgument(const std::string& path);

// While it exists, SIGINT and SIGTERM end the transfer with an error, so that it can clean up; the
// same signal again ends the process. At most one exists at a time.
class TransferDisplay {
 public:
  // A slow transfer gets a bar if standard error is a terminal, unless it is `quiet`.
  explicit TransferDisplay(bool quiet);
  ~TransferDisplay();  // Erases the bar.
  TransferDisplay(const TransferDisplay&) = delete;
  TransferDisplay& operator=(const TransferDisplay&) = delete;

  absl::Status Update(const TransferProgress& progress);
  ProgressCallback callback() {
    return [this](const TransferProgress& progress) { return Update(progress); };
  }

 private:
  const bool shows_bar_;
  const absl::Duration began_;
  absl::Duration drawn_ = absl::ZeroDuration();  // When, after `began_`; zero if never.
  struct sigaction on_interrupt_ {};
  struct sigaction on_terminate_ {};
};

}  // namespace skiff::cli
