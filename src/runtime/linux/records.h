// The small files by which a head and its managers, past and present, know a pod.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

// Written beside and renamed over.
absl::Status WriteRecord(const std::string& path, absl::string_view text);
// For a file of an attempt that has not started, which nobody reads yet: saves the rename.
absl::Status WriteNewRecord(const std::string& path, absl::string_view text);
// Empty if there is none. It is also empty if it cannot be read, which callers that would act on
// a missing record must tell apart: the first such failure is stored in `*error`.
std::string ReadRecord(const std::string& path, absl::Status* error = nullptr);
// The last `most` bytes, of a file that a container writes to and may have made as large as it
// likes.
std::string ReadRecordEnd(const std::string& path, size_t most, absl::Status* error = nullptr);

// "key value" lines.
std::string FormatFields(const std::map<std::string, std::string>& fields);
std::map<std::string, std::string> ParseFields(const std::string& text);

// "UID GID GROUP…"; nothing if it is none.
std::string FormatUser(const ContainerUser& user);
std::optional<ContainerUser> ParseUser(absl::string_view text);

// The head's pid if the process of that pid started when the record says; else 0: the number may
// have been given to another.
int64_t LivingHead(const std::string& dir, absl::Status* error = nullptr);

// NAME -> the latest attempt that was ever started or tried in this pod directory.
std::map<std::string, int> LatestAttempts(const std::string& dir, absl::Status* error = nullptr);

}  // namespace skiff::runtime
