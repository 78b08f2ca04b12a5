// Reads and writes a sandbox's files with the tools of its image, on a Kubernetes other than Skiff.
//
// Threads: any; the calls block.
#pragma once

#include <memory>
#include <string>

#include "skiff/sandbox.h"

namespace skiff::sdk {

// As Sandbox::ReadFile and Sandbox::WriteFile. They use only Sandbox::Exec.
absl::StatusOr<std::string> ReadFileByExec(Sandbox& sandbox, const std::string& path,
                                           const FileOptions& options);
absl::Status WriteFileByExec(Sandbox& sandbox, const std::string& path, absl::string_view data,
                             const FileOptions& options);

// As Sandbox::WriteStream and Sandbox::OpenFile. They use only Sandbox::Exec and Sandbox::Start.
absl::Status WriteStreamByExec(Sandbox& sandbox, const std::string& path, const ReadCallback& read,
                               const FileOptions& options);
absl::StatusOr<std::unique_ptr<FileReader>> OpenFileByExec(Sandbox& sandbox,
                                                           const std::string& path,
                                                           const FileOptions& options);

// Returns the error of a tool that failed, with the errno that its last message names.
absl::Status StatusOfFileTool(const CommandResult& result, const std::string& operation);

}  // namespace skiff::sdk
