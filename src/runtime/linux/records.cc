#include "runtime/linux/records.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/pending_file.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

namespace {

absl::Status WriteWholeRecord(const UniqueFd& fd, absl::string_view text, const std::string& path) {
  if (!fd.valid()) return ErrnoStatus(errno, path);
  const ssize_t written = write(fd.get(), text.data(), text.size());
  if (written == static_cast<ssize_t>(text.size())) return absl::OkStatus();
  return ErrnoStatus(written < 0 ? errno : ENOSPC, path);
}

// Stores errno in `*error`, unless it says that the file or its process is gone. /proc may hide
// the processes of other users, which are never those of a pod.
void NoteReadError(const std::string& path, absl::Status* error) {
  const bool hidden = (errno == EACCES || errno == EPERM) && absl::StartsWith(path, "/proc/");
  if (error == nullptr || errno == ENOENT || errno == ESRCH || errno == ENOTDIR || hidden) return;
  error->Update(absl::UnavailableError(ErrnoStatus(errno, path).message()));
}

}  // namespace

absl::Status WriteRecord(const std::string& path, absl::string_view text) {
  return ReplaceFileContents(path, text, FileSync::kNone, {.temporary = path + ".tmp"});
}

absl::Status WriteNewRecord(const std::string& path, absl::string_view text) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid() && errno == EEXIST) return WriteRecord(path, text);
  return WriteWholeRecord(fd, text, path);
}

// By read(2): a process may end between the opening of its file in /proc and the reading, which a
// stream takes for an exception.
std::string ReadRecord(const std::string& path, absl::Status* error) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string out;
  char part[8192];
  ssize_t n = -1;
  while (fd.valid() && (n = read(fd.get(), part, sizeof part)) > 0) {
    out.append(part, static_cast<size_t>(n));
    // Tables in /proc are read in whole lines, up to a page at a time. A read of much less than a
    // page has reached the end.
    if (n < 1024) break;
  }
  if (n < 0) NoteReadError(path, error);
  return out;
}

std::string ReadRecordEnd(const std::string& path, size_t most, absl::Status* error) {
  // A container may write to it, and so have a lease on it, which would hold up who opens it.
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  // The container may also have changed its mode, which must not make its state unreadable.
  if (!fd.valid() && errno != EWOULDBLOCK && errno != EACCES) NoteReadError(path, error);
  const off_t size = fd.valid() ? lseek(fd.get(), 0, SEEK_END) : 0;
  std::string out(static_cast<size_t>(std::clamp<off_t>(size, 0, static_cast<off_t>(most))), '\0');
  const ssize_t n =
      out.empty() ? 0
                  : pread(fd.get(), out.data(), out.size(), size - static_cast<off_t>(out.size()));
  if (n < 0) NoteReadError(path, error);
  out.resize(n > 0 ? static_cast<size_t>(n) : 0);
  return out;
}

std::string FormatFields(const std::map<std::string, std::string>& fields) {
  std::string out;
  for (const auto& [key, value] : fields) absl::StrAppend(&out, key, " ", value, "\n");
  return out;
}

std::map<std::string, std::string> ParseFields(const std::string& text) {
  std::map<std::string, std::string> out;
  for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
    out.insert(absl::StrSplit(line, absl::MaxSplits(' ', 1)));
  }
  return out;
}

std::string FormatUser(const ContainerUser& user) {
  std::string out = absl::StrCat(user.uid, " ", user.gid);
  for (const int64_t group : user.groups) absl::StrAppend(&out, " ", group);
  return out;
}

std::optional<ContainerUser> ParseUser(absl::string_view text) {
  std::vector<int64_t> numbers;
  for (const absl::string_view word : absl::StrSplit(text, ' ')) {
    if (!absl::SimpleAtoi(word, &numbers.emplace_back())) return std::nullopt;
  }
  if (numbers.size() < 2) return std::nullopt;
  return ContainerUser{numbers[0], numbers[1], {numbers.begin() + 2, numbers.end()}};
}

int64_t LivingHead(const std::string& dir, absl::Status* error) {
  int64_t pid = 0;
  unsigned long long started = 0;
  if (sscanf(ReadRecord(dir + "/head.pid", error).c_str(), "%ld %llu", &pid, &started) != 2)
    return 0;
  const std::string stat = ReadRecord(absl::StrCat("/proc/", pid, "/stat"), error);
  const size_t end = stat.rfind(')');
  // After a reboot, another program may have the same PID and the same start time.
  if (!absl::StrContains(stat, "(skiff-head)")) return 0;
  // Fields after the name: state is the third, the start time the twenty-second (proc(5)).
  const std::vector<std::string> fields = absl::StrSplit(stat.substr(end + 2), ' ');
  uint64_t actual = 0;
  if (fields.size() < 20 || fields[0] == "Z" || !absl::SimpleAtoi(fields[19], &actual)) return 0;
  return actual == started ? pid : 0;
}

std::map<std::string, int> LatestAttempts(const std::string& dir, absl::Status* error) {
  std::map<std::string, int> out;
  for (const std::string& name : ListDirectory(dir, error)) {
    const std::vector<absl::string_view> parts = absl::StrSplit(name, '.');
    int attempt = 0;
    if (parts.size() != 3 || (parts[2] != "run" && parts[2] != "exit") ||
        !absl::SimpleAtoi(parts[1], &attempt)) {
      continue;
    }
    const auto [it, fresh] = out.emplace(parts[0], attempt);
    if (!fresh) it->second = std::max(it->second, attempt);
  }
  return out;
}

}  // namespace skiff::runtime
