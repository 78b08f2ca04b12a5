#include "cli/kubeconfig_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "base/clock.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/write_fully.h"
#include "http/client.h"

namespace skiff::cli {
namespace {

using api::JsonValue;

constexpr const char* kNamedLists[] = {"clusters", "users", "contexts"};
constexpr int kLockAttempts = 200;  // 50 ms apart.
// Writers hold the lock for milliseconds. An older one was left by a process that was killed, and
// must not keep a server from starting again.
constexpr absl::Duration kStaleLockAge = absl::Seconds(5);

// Null if the text has no document.
absl::StatusOr<JsonValue> ParseConfigDocument(const std::string& text) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> documents, api::YamlToJson(text));
  if (documents.empty()) return JsonValue();
  SKIFF_ASSIGN_OR_RETURN(JsonValue config, JsonValue::Parse(documents.front()));
  const std::string& kind = config.TextOf("kind");
  bool valid = documents.size() == 1 && config.is_object() && (kind.empty() || kind == "Config");
  for (const char* name : kNamedLists) {
    const JsonValue* list = config.Find(name);
    valid = valid && (list == nullptr || list->is_null() || list->is_array());
  }
  if (!valid) return absl::InvalidArgumentError("it is not a kubeconfig");
  return config;
}

absl::StatusOr<JsonValue> ReadConfigFile(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadFileContents(path);
  if (absl::IsNotFound(text.status())) return JsonValue();
  if (!text.ok()) return Annotate(text.status(), "cannot write kubeconfig");
  absl::StatusOr<JsonValue> config = ParseConfigDocument(*text);
  if (config.ok()) return config;
  return absl::InvalidArgumentError(
      absl::StrCat("cannot add the cluster to kubeconfig ", path, ": ", config.status().message(),
                   "; repair the file, or name another with --kubeconfig"));
}

absl::StatusOr<std::string> MergedText(JsonValue config, const std::string& kubeconfig) {
  if (config.is_null()) return kubeconfig;
  SKIFF_ASSIGN_OR_RETURN(JsonValue own, ParseConfigDocument(kubeconfig));
  for (const char* name : kNamedLists) {
    JsonValue& list = config.Member(name);
    if (list.is_null()) list = JsonValue::Array();
    for (const JsonValue& entry : own.Member(name).items()) {
      std::erase_if(list.items(), [&](const JsonValue& item) {
        return item.TextOf("name") == entry.TextOf("name");
      });
      list.items().push_back(entry);
    }
  }
  for (const char* name : {"apiVersion", "kind", "current-context"}) {
    config.Member(name) = own.Member(name);
  }
  return api::JsonToYaml(config.ToString());
}

absl::Status WriteInPlace(const std::string& path, const std::string& text) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC));
  if (fd.valid() && WriteFully(fd.get(), text)) return absl::OkStatus();
  return ErrnoStatus(errno, "cannot write kubeconfig " + path);
}

absl::Status ReplaceFile(const std::string& path, const std::string& text) {
  const std::string what = "cannot write kubeconfig " + path;
  std::string temporary = path + ".XXXXXX";
  const UniqueFd fd(mkostemp(temporary.data(), O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, what);
  const absl::Cleanup remove = [&] { unlink(temporary.c_str()); };
  // Under sudo the file must stay readable for its owner.
  struct stat old {};
  const bool exists = stat(path.c_str(), &old) == 0;
  if (exists && geteuid() == 0 && old.st_uid != 0 &&
      fchown(fd.get(), old.st_uid, old.st_gid) != 0) {
    return ErrnoStatus(errno, what);
  }
  if (!WriteFully(fd.get(), text)) return ErrnoStatus(errno, what);
  // Only a file that had content has something to lose in a crash.
  if (exists && old.st_size != 0 && fsync(fd.get()) != 0) return ErrnoStatus(errno, what);
  if (rename(temporary.c_str(), path.c_str()) == 0) return absl::OkStatus();
  // A file that is mounted into a container cannot be replaced.
  return errno == EBUSY ? WriteInPlace(path, text) : ErrnoStatus(errno, what);
}

// For a full disk: it needs no new block unless the text has grown. It is not atomic.
absl::Status OverwriteAllocated(const std::string& path, const std::string& text) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CLOEXEC));
  const off_t size = std::ssize(text);
  if (fd.valid() && fallocate(fd.get(), FALLOC_FL_KEEP_SIZE, 0, size) == 0 &&
      WriteFully(fd.get(), text) && ftruncate(fd.get(), size) == 0) {
    return absl::OkStatus();
  }
  return ErrnoStatus(ENOSPC, "cannot write kubeconfig " + path);
}

absl::Status CreateLockFile(const std::string& lock) {
  for (int attempt = 0; attempt < kLockAttempts; ++attempt) {
    const UniqueFd fd(open(lock.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (fd.valid()) return absl::OkStatus();
    if (errno != EEXIST) return ErrnoStatus(errno, "cannot write kubeconfig: " + lock);
    struct stat facts {};
    if (stat(lock.c_str(), &facts) == 0 &&
        SystemClock().Now() - absl::TimeFromTimespec(facts.st_mtim) > kStaleLockAge) {
      unlink(lock.c_str());
    }
    http::Cancellation().Sleep(absl::Milliseconds(50));
  }
  return absl::UnavailableError(absl::StrCat(
      "cannot write kubeconfig: ", lock, " exists; remove it if no program is writing the file"));
}

// Such as /dev/null or a pipe, which have nothing to merge with.
bool IsStreamPath(const std::string& path) {
  struct stat facts {};
  return stat(path.c_str(), &facts) == 0 && (S_ISCHR(facts.st_mode) || S_ISFIFO(facts.st_mode));
}

absl::Status MergeIntoRegularFile(const std::string& path, const std::string& kubeconfig) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  const std::string lock = path + ".lock";
  SKIFF_RETURN_IF_ERROR(CreateLockFile(lock));
  const absl::Cleanup unlock = [&] { unlink(lock.c_str()); };
  SKIFF_ASSIGN_OR_RETURN(JsonValue config, ReadConfigFile(path));
  SKIFF_ASSIGN_OR_RETURN(const std::string text, MergedText(std::move(config), kubeconfig));
  // A symbolic link stays, and its target is written.
  const std::filesystem::path target = std::filesystem::canonical(path, error);
  const absl::Status replaced = ReplaceFile(error ? path : target.string(), text);
  return absl::IsResourceExhausted(replaced) && !error ? OverwriteAllocated(path, text) : replaced;
}

}  // namespace

absl::Status CheckKubeconfigFile(const std::string& path) {
  return IsStreamPath(path) ? absl::OkStatus() : ReadConfigFile(path).status();
}

absl::Status MergeIntoKubeconfig(const std::string& path, const std::string& kubeconfig) {
  return IsStreamPath(path) ? WriteInPlace(path, kubeconfig)
                            : MergeIntoRegularFile(path, kubeconfig);
}

}  // namespace skiff::cli
