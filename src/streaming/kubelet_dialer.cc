#include "streaming/kubelet_dialer.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/thread.h"
#include "http/parser.h"
#include "http/tcp_stream.h"

namespace skiff::streaming {

class KubeletDialer::Connection {
 public:
  Connection(UvExecutor* loop, const TlsContext& tls, KubeletEndpoint endpoint,
             std::string request_head, std::shared_ptr<const Handlers> handlers)
      : loop_(loop),
        tls_(tls),
        endpoint_(std::move(endpoint)),
        unsent_(std::move(request_head)),
        handlers_(std::move(handlers)) {
    constexpr absl::Duration kUpgradeTimeout = absl::Seconds(10);
    ProcessSink sink;
    sink.on_output = [this](Output, const std::string& bytes) { OnCiphertext(bytes); };
    sink.on_output_end = [this] { Fail("the connection was closed"); };
    sink.on_drained = [] {};
    sink.on_end = [this](const absl::StatusOr<int>& end) { Fail(end.status().message()); };
    tcp_ = http::Dial(loop, endpoint_.address, std::move(sink));
    tcp_->Write(tls_.TakeOutput());
    timer_ = loop_->PostAfter(kUpgradeTimeout, [this] { Fail("no response in 10 seconds"); });
  }
  ~Connection() { loop_->Cancel(timer_); }

  void Write(absl::string_view bytes) {
    if (tcp_ == nullptr) return;
    if (!upgraded_) {
      early_.append(bytes.data(), bytes.size());
    } else if (tls_.Write(bytes).ok()) {
      tcp_->Write(tls_.TakeOutput());
    }
  }

  void Fail(absl::string_view why) {
    if (tcp_ == nullptr) return;
    absl::Status status =
        absl::UnavailableError(absl::StrCat("kubelet at ", endpoint_.address, ": ", why));
    tcp_ = nullptr;
    handlers_->reply_on->Post(
        [handlers = handlers_, status = std::move(status)] { handlers->on_closed(status); });
  }

 private:
  void OnCiphertext(absl::string_view bytes) {
    std::string plain;
    const absl::Status fed = tls_.Feed(bytes, &plain);
    if (fed.ok() && tls_.established() && !unsent_.empty()) {
      if (tls_.peer_common_name() != endpoint_.common_name) {
        return Fail(absl::StrCat("its certificate is for \"", tls_.peer_common_name(), "\", not \"",
                                 endpoint_.common_name, "\""));
      }
      tls_.Write(std::exchange(unsent_, "")).IgnoreError();  // The next Feed reports a failure.
    }
    if (tls_.output_bytes() > 0) tcp_->Write(tls_.TakeOutput());
    if (!upgraded_ && !plain.empty()) plain = ReadResponse(plain);
    if (!plain.empty()) {
      handlers_->reply_on->Post(
          [handlers = handlers_, plain = std::move(plain)] { handlers->on_bytes(plain); });
    }
    if (!fed.ok()) Fail(fed.message());
  }

  // Returns the bytes that follow a complete 101 response.
  std::string ReadResponse(absl::string_view bytes) {
    const http::ResponseParser::State state = response_.Feed(bytes);
    if (state == http::ResponseParser::State::kMore) return "";
    if (state == http::ResponseParser::State::kFailed) {
      Fail("the response is not HTTP");
    } else if (response_.status() != 101) {
      Fail(absl::StrCat("HTTP ", response_.status(), ": ", response_.TakeBody()));
    } else {
      upgraded_ = true;
      loop_->Cancel(timer_);
      if (!early_.empty()) Write(std::exchange(early_, ""));
      return response_.TakeRest();
    }
    return "";
  }

  UvExecutor* const loop_;
  TlsSession tls_;
  const KubeletEndpoint endpoint_;
  std::string unsent_;  // The request, until the handshake is done.
  std::string early_;   // Written before the upgrade.
  const std::shared_ptr<const Handlers> handlers_;
  http::ResponseParser response_{/*to_head=*/false};
  std::unique_ptr<ProcessStream> tcp_;  // Null after a failure.
  Executor::TimerId timer_ = 0;
  bool upgraded_ = false;
};

KubeletDialer::KubeletDialer(TlsContext tls) : tls_(std::move(tls)) {}

KubeletDialer::~KubeletDialer() { Stop(); }

KubeletDialer::ConnectionId KubeletDialer::Open(KubeletEndpoint endpoint, std::string request_head,
                                                Handlers handlers) {
  auto shared = std::make_shared<const Handlers>(std::move(handlers));
  MutexLock lock(&mutex_);
  const ConnectionId id = next_id_++;
  if (stopped_) {
    shared->reply_on->Post(
        [shared] { shared->on_closed(absl::UnavailableError("the server is stopping")); });
    return id;
  }
  if (loop_ == nullptr) {
    if (const absl::Status spare = CheckEventLoopCanStart(); !spare.ok()) {
      shared->reply_on->Post(
          [shared, spare] { shared->on_closed(absl::UnavailableError(spare.message())); });
      return id;
    }
    loop_ = std::make_unique<UvExecutor>("skiff-dial");
  }
  loop_->Post([this, loop = loop_.get(), id, endpoint = std::move(endpoint),
               head = std::move(request_head), shared] {
    connections_[id] = std::make_unique<Connection>(loop, tls_, endpoint, head, shared);
  });
  return id;
}

void KubeletDialer::Post(Executor::Task task) {
  MutexLock lock(&mutex_);
  if (loop_ != nullptr) loop_->Post(std::move(task));
}

void KubeletDialer::Write(ConnectionId id, std::string bytes) {
  Post([this, id, bytes = std::move(bytes)] {
    const auto found = connections_.find(id);
    if (found != connections_.end()) found->second->Write(bytes);
  });
}

void KubeletDialer::Close(ConnectionId id) {
  Post([this, id] { connections_.erase(id); });
}

void KubeletDialer::Stop() {
  std::unique_ptr<UvExecutor> loop;
  {
    MutexLock lock(&mutex_);
    stopped_ = true;
    loop = std::move(loop_);
  }
  if (loop == nullptr) return;
  loop->Post([this] {
    for (const auto& [id, connection] : connections_) connection->Fail("the server is stopping");
    connections_.clear();
  });
  loop->Stop();
}

}  // namespace skiff::streaming
