#include "node/logs/logs.h"

#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "api/errors.h"
#include "api/on_demand.h"
#include "api/time.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "node/logs/log_files.h"
#include "node/logs/log_losses.h"
#include "node/volumes/kept_files.h"

namespace skiff::node {
namespace {

constexpr size_t kChunk = 64 << 10;
// So much may be on its way to the reader.
constexpr size_t kMostOnTheWay = 1 << 20;
// How long a followed log stays open for a status that cannot be written.
constexpr absl::Duration kLongestWaitForStatus = absl::Seconds(10);

constexpr absl::Duration kLongestWaitForPods = absl::Seconds(10);

// Clients read the pod's status when a followed log ends, so the log ends only after that status
// has the container's exit.
bool AwaitsExitStatus(const PodRecord& pod, const std::string& container, int attempt) {
  if (pod.object == nullptr || pod.gone || pod.removed) return false;
  const auto& typed = pod.object->As<corev1::Pod>();
  const corev1::ContainerStatus* status = api::FindContainerStatus(typed, container);
  if (IsTerminal(typed)) return false;
  if (status == nullptr || status->restart_count() < attempt) return true;
  if (status->restart_count() > attempt || status->state().has_terminated()) return false;
  return status->state().has_running() || !status->last_state().has_terminated();
}

// A simulated container without output has no log file, but a follower needs one to watch.
void CreateMissingLog(const std::string& path) {
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  const UniqueFd created(open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0644));
}

// Reads a container's log as it grows. Lives on the node's loop.
class Follower : public std::enable_shared_from_this<Follower> {
 public:
  // `uv_loop`: the same loop, if it is libuv's; else nothing is followed.
  Follower(Executor* loop, UvExecutor* uv_loop, std::string path, client::LogOptions options,
           Executor* reply_on, client::LogSink sink)
      : loop_(loop),
        uv_loop_(uv_loop),
        path_(std::move(path)),
        options_(std::move(options)),
        reply_on_(reply_on),
        sink_(std::move(sink)) {}

  void Begin(bool ended, const std::string& losses) {
    // What was dropped of the log is behind every offset of it.
    skipped_ = position_ = DroppedBytes(path_);
    absl::Status error;
    for (UniqueFd& file : OpenFiles(&error)) files_.push_back(std::move(file));
    if (!error.ok()) return Finish(absl::UnavailableError(error.message()));
    ReportLosses(losses);
    complete_ = !options_.follow || ended || uv_loop_ == nullptr;
    Read();
    if (complete_ || finished_) return;
    inotify_.Reset(inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
    // The directory tells of the file that follows this one when the log is rotated.
    const std::string dir = path_.substr(0, path_.rfind('/'));
    if (inotify_add_watch(inotify_.get(), dir.c_str(), IN_CREATE | IN_MOVED_TO) < 0 || !Watch()) {
      return Finish(ErrnoStatus(errno, path_));
    }
    uv_poll_init(uv_loop_->uv_loop(), &poll_, inotify_.get());
    polling_ = true;
    self_ = shared_from_this();
    poll_.data = this;
    uv_poll_start(&poll_, UV_READABLE, [](uv_poll_t* handle, int, int) {
      auto* self = static_cast<Follower*>(handle->data);
      char events[4096];
      while (read(self->inotify_.get(), events, sizeof events) > 0) {
      }
      self->Read();
    });
    Read();  // What was written before the watch stood.
  }

  // The container has ended: what is there is all.
  void Ended() {
    complete_ = true;
    Read();
  }

  // The reader has enough for now, or has not any more.
  void Pause(bool paused) {
    paused_ = paused;
    if (!paused) Read();
  }

  void Finish(absl::Status status) {
    if (finished_) return;
    finished_ = true;
    if (sink_.on_end) {
      reply_on_->Post([sink = sink_, gone = gone_, status = std::move(status)] {
        if (!*gone) sink.on_end(status);
      });
    }
    if (!polling_) return;
    polling_ = false;
    uv_poll_stop(&poll_);
    uv_close(reinterpret_cast<uv_handle_t*>(&poll_), [](uv_handle_t* handle) {
      const auto keep = std::move(static_cast<Follower*>(handle->data)->self_);
    });
  }

  // On the reader's executor: nothing more is called there.
  const std::shared_ptr<bool>& gone() const { return gone_; }

 private:
  // Tells a reader of all of stderr, such as the result of a Job, that the log is incomplete. Other
  // readers get the container's bytes alone, because they may resume at an offset.
  void ReportLosses(const std::string& losses) {
    if (!options_.omit_stdout || options_.omit_stderr || options_.follow ||
        options_.offset_bytes > 0 || options_.tail_lines || options_.since || options_.records) {
      return;
    }
    Emit(DescribeRotationLoss(skipped_) + losses);
  }

  // Adds a line for the files that rotation has deleted before they were opened. The next file
  // begins at `resumed_at`. A reader of a tail has not counted the bytes before it.
  void ReportGap(int64_t resumed_at) {
    const int64_t lost = resumed_at - position_;
    if (lost <= 0) return;
    const bool exact = !options_.tail_lines || counted_from_gap_;
    position_ = resumed_at;
    counted_from_gap_ = true;
    pending_.clear();
    skipped_ += lost;
    if (skipped_ <= options_.offset_bytes) return;
    std::string line = std::exchange(partial_, false) ? "\n" : "";
    if (options_.timestamps || options_.records) {
      char start[64] = "";
      const ssize_t size = pread(files_.front().get(), start, sizeof start, 0);
      const absl::string_view next(start, static_cast<size_t>(std::max<ssize_t>(size, 0)));
      absl::StrAppend(&line, next.substr(0, next.find(' ') + 1),
                      options_.records ? "stderr F " : "");
    }
    Emit(absl::StrCat(line, "skiff: this reader fell behind, and log rotation dropped ",
                      exact ? "" : "up to ", lost, " bytes of stdout and stderr here\n"));
  }

  std::vector<UniqueFd> OpenFiles(absl::Status* error) const {
    std::vector<UniqueFd> out = OpenLog(path_, error);
    if (options_.tail_lines) SkipToTail(*options_.tail_lines, &out);
    return out;
  }

  bool Watch() {
    if (watch_ >= 0) inotify_rm_watch(inotify_.get(), watch_);
    watch_ = inotify_add_watch(inotify_.get(), path_.c_str(), IN_MODIFY);
    return watch_ >= 0;
  }

  // Reads all that there is, from one file to the next, or as much as the reader takes.
  void Read() {
    while (!files_.empty() && !finished_) {
      if (!ReadFile(files_.front().get())) return;
      if (files_.size() == 1 && !OpenNext()) break;
      // The old file is complete when the next one is there: its writer writes to one at a time.
      if (!ReadFile(files_.front().get())) return;
      files_.pop_front();
      if (const auto resumed_at = std::exchange(gap_end_, std::nullopt)) ReportGap(*resumed_at);
    }
    if (complete_) Finish(absl::OkStatus());
  }

  bool IsHeld() const { return paused_ || on_the_way_ >= kMostOnTheWay; }

  // Whether the log was rotated: then its new file is next.
  bool OpenNext() {
    struct stat shown;
    struct stat read;
    if (stat(path_.c_str(), &shown) != 0 || fstat(files_.back().get(), &read) != 0 ||
        shown.st_ino == read.st_ino) {
      return false;
    }
    // It may have been rotated several times.
    std::vector<UniqueFd> all = OpenLog(path_);
    const auto known = std::find_if(all.rbegin(), all.rend(), [&](const UniqueFd& file) {
      return fstat(file.get(), &shown) == 0 && shown.st_ino == read.st_ino;
    });
    if (known.base() == all.end()) return false;
    if (known == all.rend()) gap_end_ = DroppedBytes(path_);
    std::move(known.base(), all.end(), std::back_inserter(files_));
    if (inotify_.valid()) Watch();
    return true;
  }

  // False: there is more, or it is over.
  bool ReadFile(int file) {
    std::string buffer(kChunk, '\0');
    while (!finished_) {
      if (IsHeld()) return false;
      const ssize_t n = read(file, buffer.data(), buffer.size());
      if (n < 0) Finish(absl::UnavailableError(ErrnoStatus(errno, path_).message()));
      if (n <= 0) return n == 0;
      pending_.append(buffer.data(), static_cast<size_t>(n));
      std::string out;
      size_t begin = 0;
      size_t end;
      while ((end = pending_.find('\n', begin)) != std::string::npos) {
        Render(absl::string_view(pending_).substr(begin, end - begin), &out);
        begin = end + 1;
      }
      pending_.erase(0, begin);
      Emit(std::move(out));
    }
    return false;
  }

  void Render(absl::string_view raw, std::string* out) {
    LogLine line;
    if (!ParseLogLine(raw, &line)) return;
    position_ += static_cast<int64_t>(line.text.size()) + (line.whole ? 1 : 0);
    const bool is_stderr = raw.substr(line.time.size() + 1, 6) == "stderr";
    if (is_stderr ? options_.omit_stderr : options_.omit_stdout) return;
    if (options_.since) {
      const auto time = api::ParseTime(line.time);
      if (time.ok() && *time < *options_.since) return;
    }
    if (options_.records) return absl::StrAppend(out, raw, "\n");
    if (options_.timestamps && !partial_) absl::StrAppend(out, line.time, " ");
    absl::StrAppend(out, line.text, line.whole ? "\n" : "");
    partial_ = !line.whole;
  }

  void Emit(std::string data) {
    const int64_t skip =
        std::min<int64_t>(options_.offset_bytes - skipped_, static_cast<int64_t>(data.size()));
    if (skip > 0) {
      data.erase(0, static_cast<size_t>(skip));
      skipped_ += skip;
    }
    bool full = false;
    if (options_.limit_bytes &&
        sent_ + static_cast<int64_t>(data.size()) >= *options_.limit_bytes) {
      data.resize(static_cast<size_t>(*options_.limit_bytes - sent_));
      full = true;
    }
    if (!data.empty()) {
      sent_ += static_cast<int64_t>(data.size());
      on_the_way_ += data.size();
      reply_on_->Post([self = shared_from_this(), data = std::move(data)]() mutable {
        const size_t size = data.size();
        if (!*self->gone_) self->sink_.on_data(std::move(data));
        if (*self->gone_) return;
        Executor* const loop = self->loop_;
        loop->Post([self = std::move(self), size] { self->Taken(size); });
      });
    }
    if (full) Finish(absl::OkStatus());
  }

  void Taken(size_t size) {
    const bool held = IsHeld();
    on_the_way_ -= size;
    if (held && !IsHeld()) Read();
  }

  Executor* const loop_;
  UvExecutor* const uv_loop_;
  const std::string path_;
  const client::LogOptions options_;
  Executor* const reply_on_;
  const client::LogSink sink_;
  std::deque<UniqueFd> files_;  // What is to be read, the oldest first.
  UniqueFd inotify_;
  int watch_ = -1;
  uv_poll_t poll_;
  std::shared_ptr<Follower> self_;  // While libuv knows it.
  bool polling_ = false;
  bool finished_ = false;
  bool partial_ = false;
  int64_t skipped_ = 0;
  int64_t position_ = 0;  // In the container's output, of both streams.
  bool counted_from_gap_ = false;
  // Set if rotation has deleted the file that is being read: the position of the next file.
  std::optional<int64_t> gap_end_;
  int64_t sent_ = 0;
  size_t on_the_way_ = 0;  // Bytes that the reader was not called with yet.
  bool paused_ = false;
  bool complete_ = false;  // Nothing will be added to what there is.
  std::string pending_;
  const std::shared_ptr<bool> gone_ = std::make_shared<bool>(false);
};

class FollowerHandle final : public client::LogStream {
 public:
  FollowerHandle(Executor* loop, std::shared_ptr<Follower> follower)
      : loop_(loop), follower_(std::move(follower)) {}
  ~FollowerHandle() override {
    *follower_->gone() = true;
    loop_->Post([follower = std::move(follower_)] { follower->Finish(absl::OkStatus()); });
  }
  void Pause(bool paused) override {
    loop_->Post([follower = follower_, paused] { follower->Pause(paused); });
  }

 private:
  Executor* const loop_;
  std::shared_ptr<Follower> follower_;
};

// `reported`: what the API last heard of the container, if anything.
std::string WhyWaiting(const corev1::ContainerStatus* reported) {
  const std::string reason = reported == nullptr ? "" : reported->state().waiting().reason();
  if (reason == "ErrImagePull") return "image can't be pulled";
  if (reason == "ImagePullBackOff") return "trying and failing to pull image";
  return reason.empty() ? "ContainerCreating" : reason;
}

}  // namespace

void ContainerLogs::AfterPodList(absl::Duration patience, Executor::Task task) {
  constexpr absl::Duration kPoll = absl::Milliseconds(5);
  node_.loop->Post([=, this, alive = node_.alive, task = std::move(task)]() mutable {
    if (!*alive || !node_.running || pods_informer_.synced() || uv_loop_ == nullptr ||
        patience < kPoll) {
      return std::move(task)();
    }
    node_.loop->PostAfter(kPoll, [=, this, task = std::move(task)]() mutable {
      *alive ? AfterPodList(patience - kPoll, std::move(task)) : std::move(task)();
    });
  });
}

void ContainerLogs::Stream(
    const std::string& pod_namespace, const std::string& pod_name, client::LogOptions options,
    Executor* reply_on, client::LogSink sink,
    absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<client::LogStream>>) &&> started) {
  auto open = [this, alive = node_.alive, key = absl::StrCat(pod_namespace, "/", pod_name), options,
               reply_on, sink = std::move(sink), started = std::move(started)]() mutable {
    const auto answer = [&](absl::StatusOr<std::unique_ptr<client::LogStream>> result) {
      reply_on->Post([started = std::move(started), result = std::move(result)]() mutable {
        std::move(started)(std::move(result));
      });
    };
    if (!*alive) return answer(absl::UnavailableError("the node is stopping"));
    const api::ObjectPtr object = pods_informer_.Get(key);
    const PodRecordPtr pod = object == nullptr ? nullptr : node_.Find(object->meta().uid());
    if (pod == nullptr && !pods_informer_.current()) {
      return answer(absl::UnavailableError("the node has not listed its pods yet"));
    }
    if (pod == nullptr) {
      return answer(absl::NotFoundError(absl::StrCat("pod ", key, " is not on this node")));
    }
    const runtime::ContainerState* state = FindContainer(pod->state, options.container);
    // While the next attempt is waited for, the one that has ended is the previous.
    const corev1::ContainerStatus* said =
        api::FindContainerStatus(object->As<corev1::Pod>(), options.container);
    const bool waits = state != nullptr && state->phase == runtime::ContainerPhase::kExited &&
                       said != nullptr && said->state().has_waiting();
    const std::string log_dir = node_.workers.PlacesOf(object->meta().uid(), *pod).log_dir;
    int attempt = state == nullptr ? -1 : state->attempt - (options.previous && !waits ? 1 : 0);
    // One log has all runs of such a container, also those in an earlier sandbox.
    if (api::RunsOnDemand(object->As<corev1::Pod>(), options.container)) {
      attempt = std::max(attempt, AttemptOfKeptLog(log_dir, options.container));
      if (options.previous) attempt = -1;
    }
    if (attempt < 0) {
      if (options.previous) {
        return answer(
            api::BadRequest(absl::StrCat("previous terminated container \"", options.container,
                                         "\" in pod \"", object->meta().name(), "\" not found")));
      }
      const bool ran = said != nullptr && !said->container_id().empty();
      return answer(api::BadRequest(absl::StrCat(
          "container \"", options.container, "\" in pod \"", object->meta().name(), "\" ",
          ran ? "ran before this node was started anew: its log went with its sandbox"
              : absl::StrCat("is waiting to start: ", WhyWaiting(said)))));
    }
    const std::string path = absl::StrCat(log_dir, "/", options.container, "/", attempt, ".log");
    if (options.follow && !pod->runtime->RunsProcesses()) CreateMissingLog(path);
    const auto phase = state == nullptr ? runtime::ContainerPhase::kExited : state->phase;
    const bool unreported = options.follow && phase == runtime::ContainerPhase::kExited &&
                            AwaitsExitStatus(*pod, options.container, attempt) &&
                            access(path.c_str(), F_OK) == 0;
    const bool ended =
        options.previous || (phase != runtime::ContainerPhase::kRunning && !unreported);
    auto follower =
        std::make_shared<Follower>(node_.loop, uv_loop_, path, options, reply_on, std::move(sink));
    answer(std::make_unique<FollowerHandle>(node_.loop, follower));
    const bool has_record =
        pod->runtime->HasShims() && state != nullptr && attempt == state->attempt;
    follower->Begin(ended, has_record ? DescribeLogLosses(*state, path) : "");
    if (!ended && options.follow) {
      followers_[object->meta().uid()].push_back(
          {options.container, attempt, [weak = std::weak_ptr<Follower>(follower)] {
             if (const auto live = weak.lock()) live->Ended();
           }});
      EndFollowers(object->meta().uid(), *pod);
    }
  };
  AfterPodList(kLongestWaitForPods, std::move(open));
}

// Shims before version 5 do not rotate logs themselves.
void ContainerLogs::Rotate() {
  struct Candidate {
    std::string uid;
    std::string container;
    std::string path;
  };
  std::vector<Candidate> running;
  for (const auto& [uid, pod] : node_.pods) {
    if (pod->runtime == nullptr || !pod->runtime->RunsProcesses() || !pod->state) continue;
    for (const runtime::ContainerState& state : pod->state->containers) {
      if (state.phase != runtime::ContainerPhase::kRunning) continue;
      running.push_back({uid, state.name,
                         absl::StrCat(node_.workers.PlacesOf(uid, *pod).log_dir, "/", state.name,
                                      "/", state.attempt, ".log")});
    }
  }
  if (running.empty()) return;
  pool_->Run([this, alive = node_.alive, loop = node_.loop, limit = node_.options.log_max_bytes,
              running = std::move(running)]() mutable {
    std::erase_if(running, [&](const Candidate& candidate) {
      struct stat info;
      return stat(candidate.path.c_str(), &info) != 0 || info.st_size <= limit;
    });
    if (running.empty()) return;
    loop->Post([this, alive, running = std::move(running)] {
      if (!*alive || !node_.running) return;
      for (const Candidate& large : running) {
        const PodRecordPtr pod = node_.Find(large.uid);
        if (pod == nullptr || pod->busy) continue;  // At the next look.
        node_.workers.RunAction(
            large.uid,
            [runtime = pod->runtime, large, files = node_.options.log_max_files] {
              return RotateLog(large.path, files,
                               [&] { return runtime->ReopenLog(large.uid, large.container); });
            },
            [this, large](const absl::Status& status) {
              if (status.ok() || absl::IsNotFound(status)) return;
              node_.logger.Warning("cannot rotate %s: %s", large.path, status.message());
            });
      }
    });
  });
}

// Tells those who follow a container that it has ended.
void ContainerLogs::EndFollowers(const std::string& uid, const PodRecord& pod) {
  const auto it = followers_.find(uid);
  if (it == followers_.end()) return;
  std::erase_if(it->second, [&](LogFollower& follower) {
    const runtime::ContainerState* state = FindContainer(pod.state, follower.container);
    const bool over = state == nullptr || state->attempt > follower.attempt ||
                      state->phase == runtime::ContainerPhase::kExited;
    if (over && AwaitsExitStatus(pod, follower.container, follower.attempt)) {
      if (!std::exchange(follower.awaits_status, true)) {
        node_.loop->PostAfter(kLongestWaitForStatus, follower.ended);
      }
      return false;
    }
    if (over) follower.ended();
    return over;
  });
  if (it->second.empty()) followers_.erase(it);
}

}  // namespace skiff::node
