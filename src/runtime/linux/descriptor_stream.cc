#include "runtime/linux/descriptor_stream.h"

#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/notification.h"
#include "runtime/stream_bridge.h"

namespace skiff::runtime {
namespace {

constexpr size_t kReadSize = 64 << 10;
// What a process wrote to its terminal before it ended is at most what terminals hold; what comes
// beyond that is from others that it left behind.
constexpr size_t kMostAfterExit = 256 << 10;
constexpr size_t kLargestPipeBytes = 1 << 20;  // The default of pipe-max-size.

// The limit is the process's, too, whichever clusters and runtimes it has.
std::atomic<int64_t> reserved_descriptors = 0;

}  // namespace

absl::StatusOr<std::shared_ptr<void>> ReserveDescriptors(int count) {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  const int64_t most = static_cast<int64_t>(files.rlim_cur / 4);
  const int64_t taken = reserved_descriptors += count;
  std::shared_ptr<void> out(nullptr, [count](void*) { reserved_descriptors -= count; });
  if (taken <= most) return out;
  return absl::ResourceExhaustedError(absl::StrCat(
      "too many commands and ports of pods are open: they may have ", most, " of the ",
      files.rlim_cur,
      " files that this process may open; close some, or raise its limit (ulimit -n)"));
}

// A descriptor in libuv's hands.
class DescriptorStreams::PolledFd {
 public:
  PolledFd(uv_loop_t* loop, UniqueFd fd, std::function<void()> ready) : ready_(std::move(ready)) {
    if (!fd.valid()) return;
    poll_ = new uv_poll_t;  // Given back when libuv has let go of it.
    if (uv_poll_init(loop, poll_, fd.get()) != 0) {
      delete std::exchange(poll_, nullptr);
      return;
    }
    poll_->data = this;
    fd_ = std::move(fd);
  }
  ~PolledFd() { Close(); }
  PolledFd(const PolledFd&) = delete;

  bool open() const { return fd_.valid(); }
  int get() const { return fd_.get(); }

  // Calls `ready` whenever that is possible: UV_READABLE or UV_WRITABLE; 0: never.
  void Await(int event) {
    if (!open() || event == awaited_) return;
    awaited_ = event;
    if (event == 0) {
      uv_poll_stop(poll_);
      return;
    }
    uv_poll_start(poll_, event, [](uv_poll_t* poll, int status, int) {
      auto* self = static_cast<PolledFd*>(poll->data);
      if (status < 0) self->awaited_ = 0;  // libuv has stopped; the next call says what it is.
      self->ready_();
    });
  }

  void Close() {
    if (!open()) return;
    uv_close(reinterpret_cast<uv_handle_t*>(poll_),
             [](uv_handle_t* handle) { delete reinterpret_cast<uv_poll_t*>(handle); });
    poll_ = nullptr;
    fd_.Reset();
  }

 private:
  const std::function<void()> ready_;
  uv_poll_t* poll_ = nullptr;
  UniqueFd fd_;
  int awaited_ = 0;
};

// Of the loop.
struct DescriptorStreams::State {
  std::set<std::shared_ptr<Stream>> open;
  char buffer[kReadSize];
  bool closed = false;
};

// The process's side of a bridge. Of the loop; State holds it while it is open.
class DescriptorStreams::Stream : public std::enable_shared_from_this<Stream> {
 public:
  Stream(uv_loop_t* loop, StreamEnds ends, State* state)
      : state_(state),
        reserved_(std::move(ends.reserved)),
        input_(loop, std::move(ends.input), Guarded([this] { Feed(); })),
        output_{Output::kStdout,
                {loop, std::move(ends.output), Guarded([this] { Read(&output_); })}},
        error_{Output::kStderr, {loop, std::move(ends.error), Guarded([this] { Read(&error_); })}},
        terminal_(std::move(ends.terminal)),
        is_process_(ends.keeper.valid()),
        ends_with_input_(ends.ends_with_input),
        ends_with_process_(ends.ends_with_process),
        keeper_(loop, std::move(ends.keeper), Guarded([this] { HearKeeper(); })) {}

  void Begin(std::shared_ptr<StreamBridge> bridge) {
    bridge_ = std::move(bridge);
    keeper_.Await(UV_READABLE);
    output_.fd.Await(UV_READABLE);
    error_.fd.Await(UV_READABLE);
    Look();
  }

  // The user's side has changed.
  void Look() {
    if (bridge_ == nullptr) return;
    const auto self = shared_from_this();
    if (bridge_->HungUp()) return Finish(0);
    if (const auto size = bridge_->TakeSize(); size && terminal_.valid()) {
      const winsize window{size->rows, size->columns, 0, 0};
      ioctl(terminal_.get(), TIOCSWINSZ, &window);
    }
    Feed();
    for (Outlet* outlet : {&output_, &error_}) {
      if (outlet->held) Read(outlet);
    }
  }

  void Finish(absl::StatusOr<int> result) {
    if (bridge_ == nullptr) return;
    const auto self = shared_from_this();
    const auto bridge = std::exchange(bridge_, nullptr);
    // The keeper's first: a program that ends for want of input must not go before its keeper knows
    // that those beside it are to go as well.
    for (PolledFd* fd : {&keeper_, &input_, &output_.fd, &error_.fd}) fd->Close();
    terminal_.Reset();
    reserved_.reset();
    bridge->End(std::move(result));  // Who hears of it may open another.
    state_->open.erase(self);
  }

 private:
  struct Outlet {
    Output from;
    PolledFd fd;
    bool held = false;      // The user has enough for now.
    size_t after_exit = 0;  // Bytes, from a terminal.
  };

  // Nothing of this may go while one of its callbacks runs.
  std::function<void()> Guarded(std::function<void()> body) {
    return [this, body = std::move(body)] {
      const auto self = shared_from_this();
      body();
    };
  }

  void Feed() {
    while (bridge_ != nullptr) {
      if (written_ == pending_.size()) {
        pending_ = bridge_->TakeInput();
        written_ = 0;
      }
      if (!input_.open()) {  // Nobody reads it: it is lost, as in a broken pipe.
        if (pending_.empty()) return;
        written_ = pending_.size();
        continue;
      }
      if (pending_.empty()) {
        input_.Await(0);
        if (bridge_->InputEnded()) EndInput();
        return;
      }
      // A loop's thread has SIGPIPE blocked.
      const ssize_t n = write(input_.get(), pending_.data() + written_, pending_.size() - written_);
      if (n >= 0) {
        written_ += static_cast<size_t>(n);
      } else if (errno == EAGAIN) {
        return input_.Await(UV_WRITABLE);
      } else if (!is_process_ && errno != EINTR && errno != EPIPE) {
        write_error_ = Broken();
        input_.Close();
        FinishIfOver();
      } else if (errno != EINTR) {
        EndInput();
      }
    }
  }

  static absl::Status Broken() {
    return absl::UnavailableError(
        absl::StrCat("the connection into the pod broke: ", strerror(errno)));
  }

  void EndInput() {
    shutdown(input_.get(), SHUT_WR);  // Of a socket, whose other half stays open.
    input_.Close();
    ends_with_input_ ? Finish(0) : FinishIfOver();
  }

  void Read(Outlet* outlet) {
    while (bridge_ != nullptr && outlet->fd.open()) {
      const size_t room = bridge_->Room();
      outlet->held = room == 0;
      if (outlet->held) return outlet->fd.Await(0);
      const ssize_t n =
          read(outlet->fd.get(), state_->buffer, std::min(room, sizeof state_->buffer));
      if (n < 0 && errno == EINTR) continue;
      // With the process its terminal ends, whoever still has it.
      const bool last = exit_code_.has_value() && (terminal_.valid() || ends_with_process_);
      if (n < 0 && errno == EAGAIN && !last) return outlet->fd.Await(UV_READABLE);
      if (n < 0 && !is_process_) return Finish(Broken());
      if (n <= 0) {
        CloseOutlet(outlet);
        return;
      }
      bridge_->PutOutput(outlet->from, std::string(state_->buffer, static_cast<size_t>(n)));
      if (!last) return outlet->fd.Await(UV_READABLE);  // Others have their turn.
      outlet->after_exit += static_cast<size_t>(n);
      const size_t most = terminal_.valid() ? kMostAfterExit : kLargestPipeBytes;
      if (outlet->after_exit > most) return CloseOutlet(outlet);
    }
  }

  void CloseOutlet(Outlet* outlet) {
    outlet->fd.Close();
    if (!write_error_.ok()) return Finish(write_error_);
    if (!is_process_) bridge_->PutOutputEnd();
    FinishIfOver();
  }

  // "exit CODE"; or nothing, for SIGKILL met the keeper, and took the process along.
  void HearKeeper() {
    char text[32];
    const ssize_t n = recv(keeper_.get(), text, sizeof text - 1, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    text[std::max<ssize_t>(n, 0)] = '\0';
    int code = 128 + SIGKILL;
    sscanf(text, "exit %d", &code);
    exit_code_ = code;
    keeper_.Close();
    // What it started may still write: it is over when nobody can any more.
    for (Outlet* outlet : {&output_, &error_}) Read(outlet);
    FinishIfOver();
  }

  void FinishIfOver() {
    if (output_.fd.open() || error_.fd.open()) return;
    if (!write_error_.ok()) return Finish(write_error_);
    if (is_process_ ? exit_code_.has_value() : !input_.open()) Finish(exit_code_.value_or(0));
  }

  State* const state_;
  std::shared_ptr<void> reserved_;
  std::shared_ptr<StreamBridge> bridge_;  // Null once it has finished.
  PolledFd input_;
  Outlet output_;
  Outlet error_;
  UniqueFd terminal_;
  const bool is_process_;
  const bool ends_with_input_;
  const bool ends_with_process_;
  PolledFd keeper_;
  std::optional<int> exit_code_;
  absl::Status write_error_;  // Reported after the output that arrived before it.
  std::string pending_;       // Of stdin, from `written_` on.
  size_t written_ = 0;
};

DescriptorStreams::DescriptorStreams(UvExecutor* loop)
    : loop_(loop), state_(std::make_shared<State>()) {}

DescriptorStreams::~DescriptorStreams() {
  Notification done;
  loop_->Post([&] {
    state_->closed = true;
    while (!state_->open.empty()) {
      (*state_->open.begin())->Finish(absl::UnavailableError("the pod's node is stopping"));
    }
    done.Notify();
  });
  done.WaitForNotification();
}

void DescriptorStreams::Open(StreamEnds ends, Executor* executor, ProcessSink sink,
                             ProcessStarted started) {
  loop_->Post([loop = loop_, state = state_, ends = std::move(ends), executor,
               sink = std::move(sink), started = std::move(started)]() mutable {
    if (state->closed) {
      executor->Post([started = std::move(started)]() mutable {
        std::move(started)(absl::UnavailableError("the pod's node is stopping"));
      });
      return;
    }
    const auto stream = std::make_shared<Stream>(loop->uv_loop(), std::move(ends), state.get());
    state->open.insert(stream);
    stream->Begin(StreamBridge::Open(executor, std::move(sink), std::move(started), loop,
                                     [stream] { stream->Look(); }));
  });
}

}  // namespace skiff::runtime
