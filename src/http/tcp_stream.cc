#include "http/tcp_stream.h"

#include <netdb.h>
#include <uv.h>

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/close_on_fork.h"
#include "base/status.h"
#include "base/thread.h"

namespace skiff::http {
namespace {

constexpr absl::Duration kDialPatience = absl::Seconds(10);
constexpr size_t kMostUnsent = 256 << 10;  // Then the user is to wait.

using AddressList = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

// Returns null and sets `error` if there is no address. Blocks, unless `flags` has AI_NUMERICHOST.
AddressList ResolveAddress(const std::string& host, const std::string& port, int flags,
                           int* error) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* all = nullptr;
  *error = getaddrinfo(host.c_str(), port.c_str(), &hints, &all);
  return {all, freeaddrinfo};
}

// Resolves a host and calls `done` on the loop. uv_getaddrinfo is not used, because libuv's thread
// pool lives until the process exits. An address needs no thread; a name gets one for the lookup.
void ResolveLater(UvExecutor* loop, const std::string& host, const std::string& port,
                  absl::AnyInvocable<void(int, AddressList)> done) {
  int error = 0;
  if (AddressList all = ResolveAddress(host, port, AI_NUMERICHOST, &error)) {
    return loop->Post(
        [done = std::move(done), all = std::move(all)]() mutable { done(0, std::move(all)); });
  }
  // A timer owns the thread, so that a loop that stops first joins it.
  const auto thread = std::make_shared<std::unique_ptr<TaskThread>>();
  const Executor::TimerId owner = loop->PostAfter(absl::Hours(1), [thread] {});
  if (owner == 0) return;
  const auto shared_done = std::make_shared<decltype(done)>(std::move(done));
  const auto finish = [loop, owner, shared_done](int failure, AddressList all) {
    loop->Post(
        [loop, owner, failure, done = std::move(*shared_done), all = std::move(all)]() mutable {
          loop->Cancel(owner);
          done(failure, std::move(all));
        });
  };
  Executor::Task lookup = [host, port, finish] {
    int failure = 0;
    AddressList all = ResolveAddress(host, port, 0, &failure);
    finish(failure, std::move(all));
  };
  auto started = TaskThread::Start(&lookup);
  if (!started.ok()) return finish(EAI_AGAIN, AddressList(nullptr, freeaddrinfo));
  *thread = *std::move(started);
}

// What libuv knows of a stream: it may use this for a while after the stream has gone.
class TcpLink final : public std::enable_shared_from_this<TcpLink> {
 public:
  TcpLink(UvExecutor* loop, std::string address, ProcessSink sink)
      : loop_(loop), address_(std::move(address)), sink_(std::move(sink)) {
    SKIFF_CHECK(uv_tcp_init(loop_->uv_loop(), &tcp_) == 0);
    tcp_.data = this;
    connect_.data = this;
  }

  void Begin() {
    self_ = shared_from_this();
    patience_ = loop_->PostAfter(kDialPatience, [this] { Fail("i/o timeout"); });
    absl::string_view host = address_;
    const size_t colon = host.rfind(':');
    const std::string port(host.substr(colon + 1));
    host = host.substr(0, colon);
    if (absl::ConsumePrefix(&host, "[")) absl::ConsumeSuffix(&host, "]");
    ResolveLater(loop_, std::string(host), port,
                 [weak = weak_from_this()](int error, AddressList all) {
                   if (const auto self = weak.lock()) self->Found(error, all.get());
                 });
  }

  bool Write(std::string data) {
    if (!connected_) {
      early_ += data;
      return early_.size() < kMostUnsent;
    }
    auto* const output = new Sent{{}, std::move(data), shared_from_this()};
    output->request.data = output;
    const uv_buf_t buffer =
        uv_buf_init(output->bytes.data(), static_cast<unsigned int>(output->bytes.size()));
    const auto written = [](uv_write_t* request, int) {
      const std::unique_ptr<Sent> done(static_cast<Sent*>(request->data));
      done->link->Written();
    };
    // If it is broken, who reads hears of it.
    if (uv_write(&output->request, stream(), &buffer, 1, written) != 0) delete output;
    waited_for_ = waited_for_ || unsent() > kMostUnsent;
    return !waited_for_;
  }

  void EndInput() {
    input_ended_ = true;
    if (connected_) uv_shutdown(&shutdown_, stream(), nullptr);
  }

  void Pause(bool paused) {
    if (!connected_ || output_ended_) return;
    paused ? static_cast<void>(uv_read_stop(stream())) : Read();
  }

  // Nothing is called after that.
  void Close() {
    if (std::exchange(closing_, true)) return;
    loop_->Cancel(patience_);
    uv_close(reinterpret_cast<uv_handle_t*>(&tcp_),
             [](uv_handle_t* handle) { static_cast<TcpLink*>(handle->data)->self_ = nullptr; });
  }

 private:
  struct Sent {
    uv_write_t request;
    std::string bytes;
    std::shared_ptr<TcpLink> link;
  };

  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&tcp_); }
  size_t unsent() { return uv_stream_get_write_queue_size(stream()); }

  void Found(int status, const addrinfo* all) {
    if (closing_) return;
    if (status != 0) return Fail(absl::StrCat("lookup: ", gai_strerror(status)));
    const addrinfo* at = all;
    while (at->ai_next != nullptr && at->ai_family != AF_INET) at = at->ai_next;
    const auto connected = [](uv_connect_t* request, int result) {
      if (result != UV_ECANCELED) static_cast<TcpLink*>(request->data)->Connected(result);
    };
    const int error = uv_tcp_connect(&connect_, &tcp_, at->ai_addr, connected);
    MarkForFork(tcp_.io_watcher.fd);
    if (error != 0) Connected(error);
  }

  void Connected(int status) {
    if (closing_) return;
    if (status != 0) return Fail(absl::StrCat("connect: ", uv_strerror(status)));
    loop_->Cancel(patience_);
    connected_ = true;
    uv_tcp_nodelay(&tcp_, 1);
    uv_tcp_keepalive(&tcp_, 1, 60);
    const bool waited_for = early_.size() >= kMostUnsent;
    if (!early_.empty()) Write(std::exchange(early_, ""));
    if (input_ended_) EndInput();
    Read();
    waited_for_ = waited_for_ || waited_for;
  }

  void Fail(absl::string_view why) {
    const auto keep = self_;
    if (!closing_) {
      sink_.on_end(absl::UnavailableError(absl::StrCat("dial tcp ", address_, ": ", why)));
    }
  }

  void Read() {
    uv_read_start(
        stream(),
        [](uv_handle_t*, size_t, uv_buf_t* buffer) {
          // An array would take this much from the stack of every thread of the host.
          thread_local std::vector<char> bytes(64 << 10);
          *buffer = uv_buf_init(bytes.data(), static_cast<unsigned>(bytes.size()));
        },
        [](uv_stream_t* from, ssize_t n, const uv_buf_t* buffer) {
          if (n != 0) static_cast<TcpLink*>(from->data)->OnRead(n, buffer->base);
        });
  }

  void OnRead(ssize_t n, const char* bytes) {
    const auto keep = self_;
    if (n > 0) return sink_.on_output(Output::kStdout, std::string(bytes, static_cast<size_t>(n)));
    uv_read_stop(stream());
    output_ended_ = true;
    if (n == UV_EOF) return sink_.on_output_end();
    sink_.on_end(absl::UnavailableError(uv_strerror(static_cast<int>(n))));
  }

  void Written() {
    const auto keep = self_;
    if (closing_ || unsent() > kMostUnsent / 2) return;
    if (std::exchange(waited_for_, false)) sink_.on_drained();
  }

  UvExecutor* const loop_;
  const std::string address_;
  const ProcessSink sink_;
  uv_tcp_t tcp_;
  uv_connect_t connect_;
  uv_shutdown_t shutdown_;
  std::shared_ptr<TcpLink> self_;  // Until libuv has let go of all of them.
  Executor::TimerId patience_ = 0;
  std::string early_;  // Until it is connected.
  bool connected_ = false;
  bool waited_for_ = false;  // By the user, for on_drained.
  bool input_ended_ = false;
  bool output_ended_ = false;
  bool closing_ = false;
};

class TcpStream final : public ProcessStream {
 public:
  explicit TcpStream(std::shared_ptr<TcpLink> link) : link_(std::move(link)) {}
  ~TcpStream() override { link_->Close(); }
  bool Write(std::string data) override { return link_->Write(std::move(data)); }
  void CloseInput() override { link_->EndInput(); }
  void PauseOutput(bool paused) override { link_->Pause(paused); }
  void Resize(uint16_t, uint16_t) override {}

 private:
  const std::shared_ptr<TcpLink> link_;
};

}  // namespace

std::unique_ptr<ProcessStream> Dial(UvExecutor* loop, std::string address, ProcessSink sink) {
  auto link = std::make_shared<TcpLink>(loop, std::move(address), std::move(sink));
  link->Begin();
  return std::make_unique<TcpStream>(std::move(link));
}

}  // namespace skiff::http
