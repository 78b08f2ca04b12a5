#include "runtime/linux/discarded_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/list_directory.h"
#include "runtime/file_tree.h"

namespace skiff::runtime {
namespace {

constexpr Backoff kDeletionBackoff{absl::Seconds(1), absl::Hours(1)};

}  // namespace

void DiscardedFiles::DeleteLeftovers() {
  const std::vector<std::string> names = ListDirectory(dir_);
  for (const std::string& name : names) {
    int64_t number = 0;
    const MutexLock lock(&mutex_);
    if (absl::SimpleAtoi(name, &number)) last_name_ = std::max(last_name_, number);
  }
  for (const std::string& name : names) {
    const std::string path = absl::StrCat(dir_, "/", name);
    if (pool_ != nullptr) {
      DeleteLater(path, kDeletionBackoff.first);
    } else {
      RemoveTree(path).IgnoreError();
    }
  }
}

absl::Status DiscardedFiles::Add(const std::string& path) {
  if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) return absl::OkStatus();
  if (pool_ != nullptr) {
    std::string to;
    {
      const MutexLock lock(&mutex_);
      to = absl::StrCat(dir_, "/", ++last_name_);
    }
    if (rename(path.c_str(), to.c_str()) == 0 ||
        ((mkdir(dir_.c_str(), 0777) == 0 || errno == EEXIST) &&
         rename(path.c_str(), to.c_str()) == 0)) {
      DeleteLater(to, kDeletionBackoff.first);
      return absl::OkStatus();
    }
  }
  return RemoveTree(path);  // It is on another file system, or the disk is full.
}

void DiscardedFiles::DeleteLater(const std::string& path, absl::Duration retry_delay) {
  {
    const MutexLock lock(&mutex_);
    if (closed_) return;
    ++in_progress_;
  }
  pool_->Run([self = shared_from_this(), path, retry_delay] {
    if (const absl::Status removed = RemoveTree(path); !removed.ok()) {
      self->logger_.Warning("cannot delete %s: %s", path, std::string(removed.message()));
      self->loop_->PostAfter(retry_delay, [self, path, retry_delay] {
        self->DeleteLater(path, kDeletionBackoff.Next(retry_delay));
      });
    }
    const MutexLock lock(&self->mutex_);
    if (--self->in_progress_ == 0) self->finished_.NotifyAll();
  });
}

void DiscardedFiles::Close() {
  const MutexLock lock(&mutex_);
  closed_ = true;
  finished_.Await(&mutex_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return in_progress_ == 0; });
  rmdir(dir_.c_str());
}

}  // namespace skiff::runtime
