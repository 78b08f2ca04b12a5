// A child process of `skiff test`, with KUBECONFIG and SKIFF in its environment.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"

namespace skiff::cli {

class TestProcess {
 public:
  // Starts a command that shares the standard streams and the process group of this process.
  static absl::StatusOr<std::unique_ptr<TestProcess>> Start(const std::vector<std::string>& command,
                                                            const std::string& kubeconfig);
  // Starts a shell command in a process group of its own, which is killed with the result or with
  // this process, however that ends. Its output goes to the descriptor `output`.
  static absl::StatusOr<std::unique_ptr<TestProcess>> StartGroup(const std::string& shell_command,
                                                                 const std::string& kubeconfig,
                                                                 int output);
  TestProcess(int pid, UniqueFd lifeline) : pid_(pid), lifeline_(std::move(lifeline)) {}
  // Sends SIGKILL and waits for the process.
  ~TestProcess();
  TestProcess(const TestProcess&) = delete;
  TestProcess& operator=(const TestProcess&) = delete;

  int pid() const { return pid_; }
  // Returns the exit code, or 128 plus the signal, once the process has ended. Does not block.
  std::optional<int> ExitStatus() const;

 private:
  const int pid_;
  const UniqueFd lifeline_;  // Valid for a group, which ends when this pipe is closed.
};

}  // namespace skiff::cli
