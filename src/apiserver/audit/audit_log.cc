#include "apiserver/audit/audit_log.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/paths.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::apiserver {

absl::StatusOr<std::shared_ptr<AuditLog>> AuditLog::Open(Options options, Logger logger) {
  const absl::StatusOr<std::string> text = ReadFileContents(options.policy_file);
  if (!text.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("audit policy ", text.status().message()));
  }
  absl::StatusOr<AuditPolicy> policy = AuditPolicy::Parse(*text);
  SKIFF_RETURN_IF_ERROR(Annotate(policy.status(), "audit policy " + options.policy_file));
  std::shared_ptr<AuditLog> out(new AuditLog());
  std::error_code ignored;  // Opening the file reports the problem.
  out->options_ = std::move(options);
  out->options_.path = std::filesystem::absolute(out->options_.path, ignored).string();
  out->policy_ = *std::move(policy);
  out->logger_ = std::move(logger);
  CreateOwnedDirectories(std::filesystem::path(out->options_.path).parent_path(), ignored);
  const MutexLock lock(&out->mutex_);
  if (const absl::Status opened = out->OpenFile(); !opened.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("audit log ", opened.message()));
  }
  return out;
}

absl::Status AuditLog::OpenFile() {
  file_ = UniqueFd(open(options_.path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  return file_.valid() ? absl::OkStatus() : ErrnoStatus(errno, options_.path);
}

std::string AuditLog::NewId() {
  const MutexLock lock(&mutex_);
  return rng_.Uuid();
}

absl::Status AuditLog::Rotate() {
  const auto name = [this](int age) {
    return age == 0 ? options_.path : absl::StrCat(options_.path, ".", age);
  };
  for (int age = options_.max_backups; age > 0; --age) {
    if (rename(name(age - 1).c_str(), name(age).c_str()) != 0 && errno != ENOENT) {
      return ErrnoStatus(errno, name(age));
    }
  }
  return OpenFile();
}

absl::Status AuditLog::Write(const std::string& line) {
  struct stat file {};
  if (fstat(file_.get(), &file) != 0 || (S_ISREG(file.st_mode) && file.st_nlink == 0)) {
    SKIFF_RETURN_IF_ERROR(OpenFile());
    file.st_size = 0;
  }
  absl::Status rotated;
  const auto size = static_cast<ssize_t>(line.size());
  if (options_.max_bytes > 0 && file.st_size > 0 && file.st_size + size > options_.max_bytes) {
    rotated = Rotate();
    if (rotated.ok()) file.st_size = 0;
  }
  const ssize_t written = write(file_.get(), line.data(), line.size());
  if (written == size) return rotated;
  const int error = written < 0 ? errno : ENOSPC;
  // Part of a line would make the next line unreadable too.
  if (written > 0 && ftruncate(file_.get(), file.st_size) != 0)
    return ErrnoStatus(errno, "truncate");
  return ErrnoStatus(error, options_.path);
}

void AuditLog::Append(const std::string& line) {
  const MutexLock lock(&mutex_);
  const absl::Status status = Write(line);
  if (!status.ok() && !failing_) logger_.Error("cannot write the audit log: %s", status.message());
  failing_ = !status.ok();
}

}  // namespace skiff::apiserver
