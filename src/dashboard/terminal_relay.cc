#include "dashboard/terminal_relay.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <atomic>
#include <cerrno>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/thread.h"
#include "base/unique_fd.h"
#include "dashboard/browser_policy.h"
#include "http/websocket.h"
#include "http/websocket_client.h"

namespace skiff::dashboard {
namespace {

constexpr size_t kMaxTerminals = 32;
// One side is not read while more than this waits for the other.
constexpr size_t kTerminalQueueBytes = 1 << 20;

}  // namespace

// Run is called on the terminal's thread, Cancel and finished on any, and the rest on the loop.
class TerminalRelay::Terminal final : public http::WebSocketUser,
                                      public std::enable_shared_from_this<Terminal> {
 public:
  Terminal(std::shared_ptr<http::WebSocket> page, Executor* loop)
      : page_(std::move(page)), loop_(loop), wakeup_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

  bool can_run() const { return wakeup_.get() >= 0; }
  bool finished() const { return finished_; }

  void Cancel() {
    cancelled_ = true;
    Wake();
  }

  void Reject(int status, std::string body) {
    PostToPage(absl::StrCat(status));
    PostToPage(std::move(body));
    PostClose();
  }

  void Run(const http::ClientOptions& options, const http::ClientRequest& request) {
    http::ClientResponse refusal;
    const auto server =
        http::WebSocketClient::Open(options, request, "v4.channel.k8s.io", &refusal);
    if (!server.ok()) {
      Reject(502, FailureJson(502, absl::StrCat("cannot reach the API server: ",
                                                server.status().message())));
    } else if (*server == nullptr) {
      Reject(refusal.status, std::move(refusal.body));
    } else {
      PostToPage("101");
      Copy(**server);
      PostClose();
    }
    finished_ = true;
  }

 private:
  void Wake() { eventfd_write(wakeup_.get(), 1); }

  void Copy(http::WebSocketClient& server) {
    while (!cancelled_) {
      if (server.queued_bytes() < kTerminalQueueBytes) TakeInput(server);
      const bool page_reads = posted_bytes_ + page_bytes_ < kTerminalQueueBytes;
      if (page_reads) {
        const absl::Status moved = server.Transfer(
            [this](absl::string_view message) { PostToPage(std::string(message)); });
        if (!moved.ok() || server.closed()) return;
        if (server.queued_bytes() == 0 && HasInput()) continue;
      }
      pollfd waits[] = {{page_reads ? server.fd() : -1, server.events(), 0},
                        {wakeup_.get(), POLLIN, 0}};
      if (poll(waits, 2, -1) < 0 && errno != EINTR) return;
      eventfd_t count = 0;
      eventfd_read(wakeup_.get(), &count);
    }
  }

  bool HasInput() {
    const MutexLock lock(&mutex_);
    return !input_.empty();
  }

  void TakeInput(http::WebSocketClient& server) {
    const MutexLock lock(&mutex_);
    for (const std::string& message : std::exchange(input_, {})) server.Send(message);
    if (std::exchange(input_bytes_, 0) <= kTerminalQueueBytes) return;
    loop_->Post([self = shared_from_this()] {
      if (self->page_ != nullptr) self->page_->PauseInput(false);
    });
  }

  void PostToPage(std::string message) {
    posted_bytes_ += message.size();
    loop_->Post([self = shared_from_this(), message = std::move(message)] {
      if (self->page_ != nullptr) self->page_->Send(http::WebSocket::Form::kBinary, message);
      self->posted_bytes_ -= message.size();
      self->OnWritten();
    });
  }

  void PostClose() {
    loop_->Post([self = shared_from_this()] {
      if (self->page_ == nullptr) return;
      self->page_->PauseInput(false);
      self->page_->Close();
    });
  }

  void OnMessage(std::string part, bool ends) override {
    if (page_ == nullptr) return;
    partial_ += part;
    if (partial_.size() > kTerminalQueueBytes) return page_->Abort();  // The page sends less.
    if (!ends) return;
    const MutexLock lock(&mutex_);
    input_bytes_ += partial_.size() + sizeof(std::string);
    input_.push_back(std::exchange(partial_, ""));
    if (input_bytes_ > kTerminalQueueBytes) page_->PauseInput(true);
    Wake();
  }

  void OnWritten() override {
    if (page_ != nullptr) page_bytes_ = page_->queued_bytes();
    Wake();
  }

  void OnClosed() override {
    page_ = nullptr;
    Cancel();
  }

  std::shared_ptr<http::WebSocket> page_;  // Null once it is closed.
  std::string partial_;                    // The start of the page's next message.
  Executor* const loop_;
  const UniqueFd wakeup_;
  std::atomic<bool> cancelled_ = false;
  std::atomic<bool> finished_ = false;
  std::atomic<size_t> posted_bytes_ = 0;  // Output on its way to the loop.
  std::atomic<size_t> page_bytes_ = 0;    // Output that the page has not read.
  Mutex mutex_;
  std::vector<std::string> input_ ABSL_GUARDED_BY(mutex_);
  size_t input_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

struct TerminalRelay::Running {
  std::shared_ptr<Terminal> terminal;
  std::unique_ptr<TaskThread> thread;
};

bool TerminalRelay::IsAsked(const http::Request& request) {
  return http::WebSocket::IsAsked(request) && absl::StartsWith(request.path, "/api/v1/") &&
         absl::EndsWith(request.path, "/exec") && request.HasQuery("command");
}

TerminalRelay::TerminalRelay(http::ClientOptions options, Executor* loop)
    : options_(std::move(options)), loop_(loop) {}

TerminalRelay::~TerminalRelay() { Stop(); }

void TerminalRelay::Open(http::Exchange& exchange, http::ClientRequest upstream) {
  // The page's subprotocol carries its session token, and a browser requires it in the response.
  const absl::string_view offered[] = {exchange.request().Header("sec-websocket-protocol")};
  const std::shared_ptr<http::WebSocket> page = http::WebSocket::Accept(exchange, offered);
  if (page == nullptr) return;
  const auto terminal = std::make_shared<Terminal>(page, loop_);
  page->Use(terminal);
  if (const absl::Status started = Start(terminal, std::move(upstream)); !started.ok()) {
    terminal->Reject(503, FailureJson(503, started.message()));
  }
}

absl::Status TerminalRelay::Start(const std::shared_ptr<Terminal>& terminal,
                                  http::ClientRequest upstream) {
  if (!terminal->can_run()) {
    return absl::ResourceExhaustedError("the dashboard has run out of file descriptors");
  }
  const MutexLock lock(&mutex_);
  if (stopped_) return absl::UnavailableError("the dashboard is stopping");
  std::erase_if(running_, [](const auto& one) { return one->terminal->finished(); });
  if (running_.size() >= kMaxTerminals) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the dashboard has ", kMaxTerminals, " open terminals; close one first"));
  }
  Executor::Task body = [this, terminal, upstream = std::move(upstream)] {
    terminal->Run(options_, upstream);
  };
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<TaskThread> thread, TaskThread::Start(&body));
  running_.push_back(std::make_unique<Running>(Running{terminal, std::move(thread)}));
  return absl::OkStatus();
}

void TerminalRelay::Stop() {
  std::vector<std::unique_ptr<Running>> running;
  {
    const MutexLock lock(&mutex_);
    stopped_ = true;
    running.swap(running_);
  }
  for (const auto& one : running) one->terminal->Cancel();
}

}  // namespace skiff::dashboard
