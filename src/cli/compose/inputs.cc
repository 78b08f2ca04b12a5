#include "cli/compose/inputs.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff::cli::compose {

absl::StatusOr<std::string> ReadLimitedFile(const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  std::string out;
  char buffer[16384];
  while (out.size() <= kMaxFileBytes) {
    const ssize_t count = read(fd.get(), buffer, sizeof buffer);
    if (count == 0) return out;
    if (count > 0) out.append(buffer, static_cast<size_t>(count));
    if (count < 0 && errno != EINTR) return ErrnoStatus(errno, path);
  }
  return absl::ResourceExhaustedError(
      absl::StrCat(path, ": the file exceeds the limit of ", kMaxFileBytes >> 20, " MiB"));
}

absl::StatusOr<std::string> Inputs::Read(const std::string& path) {
  SKIFF_RETURN_IF_ERROR(Count(1, path.size()));
  SKIFF_ASSIGN_OR_RETURN(std::string text, reader_(path));
  SKIFF_RETURN_IF_ERROR(Count(0, text.size()));
  return text;
}

absl::Status Inputs::Count(size_t values, size_t bytes) {
  values_ += values;
  bytes_ += bytes;
  if (values_ <= kMaxProjectValues && bytes_ <= kMaxProjectBytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "with its aliases, variables and files expanded, the project exceeds the limit of ",
      values_ > kMaxProjectValues ? absl::StrCat(kMaxProjectValues, " values")
                                  : absl::StrCat(kMaxProjectBytes >> 20, " MiB")));
}

absl::Status Inputs::CountTree(const api::JsonValue& value) {
  for (const api::JsonValue& item : value.items()) SKIFF_RETURN_IF_ERROR(CountTree(item));
  for (const auto& [key, member] : value.entries()) {
    bytes_ += key.size();
    SKIFF_RETURN_IF_ERROR(CountTree(member));
  }
  return Count(1, value.text().size());
}

absl::StatusOr<api::JsonValue> Inputs::Copy(const api::JsonValue& value) {
  SKIFF_RETURN_IF_ERROR(CountTree(value));
  return value;
}

void Inputs::Warn(const std::string& text) {
  constexpr size_t kWarningCost = 128;
  if (!Count(0, kWarningCost + text.size()).ok()) return;
  if (warned_.insert(text).second) warnings_.push_back(text);
}

}  // namespace skiff::cli::compose
