#include "sdk/transport/https_nodes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/types.h"
#include "base/status.h"
#include "sdk/transport/discovery.h"
#include "sdk/transport/exec_session.h"

namespace skiff::sdk {
namespace {

using LogStarted = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<client::LogStream>>) &&>;

const char* QueryFlag(bool set) { return set ? "true" : ""; }

std::string QueryNumber(const std::optional<int64_t>& number) {
  return number.has_value() ? absl::StrCat(*number) : "";
}

std::string QueryOfLogOptions(const client::LogOptions& options) {
  const std::string since =
      options.since ? absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", *options.since, absl::UTCTimeZone())
                    : "";
  return EncodeQuery({{"container", options.container},
                      {"follow", QueryFlag(options.follow)},
                      {"previous", QueryFlag(options.previous)},
                      {"timestamps", QueryFlag(options.timestamps)},
                      {"sinceTime", since},
                      {"tailLines", QueryNumber(options.tail_lines)},
                      {"limitBytes", QueryNumber(options.limit_bytes)},
                      {"omitStdout", QueryFlag(options.omit_stdout)},
                      {"omitStderr", QueryFlag(options.omit_stderr)}});
}

std::string QueryOfProcess(const std::string& container, const ProcessRequest& request) {
  std::string query = EncodeQuery({{"container", container},
                                   {"stdin", QueryFlag(request.stdin)},
                                   {"stdout", QueryFlag(request.stdout)},
                                   {"stderr", QueryFlag(request.stderr && !request.tty)},
                                   {"tty", QueryFlag(request.tty)}});
  for (const std::string& word : request.command) {
    const std::string encoded = EncodeQuery({{"command", word}});
    absl::StrAppend(&query, query.empty() ? "?" : "&",
                    encoded.empty() ? "command=" : encoded.substr(1));
  }
  return query;
}

class HttpsLogStream final : public client::LogStream {
 public:
  explicit HttpsLogStream(std::shared_ptr<PendingCall> request) : request_(std::move(request)) {}
  ~HttpsLogStream() override { request_->Cancel(); }
  void Pause(bool paused) override { request_->SetPaused(paused); }

 private:
  const std::shared_ptr<PendingCall> request_;
};

// Lives on the loop, as long as the callbacks of its request.
struct LogReading {
  client::LogSink sink;
  LogStarted started;   // Null once it has been called.
  int64_t to_skip = 0;  // The API has no offset, so the first bytes are read and dropped.
  std::weak_ptr<PendingCall> request;

  void OnHead() {
    if (started == nullptr) return;
    std::exchange(started, nullptr)(std::make_unique<HttpsLogStream>(request.lock()));
  }
  void OnData(absl::string_view data) {
    const int64_t skipped = std::min(to_skip, static_cast<int64_t>(data.size()));
    to_skip -= skipped;
    data.remove_prefix(skipped);
    if (!data.empty()) sink.on_data(std::string(data));
  }
  void OnDone(const absl::Status& status) {
    if (started != nullptr && !status.ok()) return std::exchange(started, nullptr)(status);
    OnHead();
    sink.on_end(status);
  }
};

}  // namespace

void HttpsNodes::StreamLogs(const std::string& pod_namespace, const std::string& pod_name,
                            client::LogOptions options, Executor* reply_on, client::LogSink sink,
                            LogStarted started) {
  auto reading = std::make_shared<LogReading>();
  reading->sink = std::move(sink);
  reading->started = std::move(started);
  reading->to_skip = std::max<int64_t>(options.offset_bytes, 0);
  reply_on->Post([this, reply_on, reading, follows = options.follow,
                  query = QueryOfLogOptions(options),
                  path = ObjectPath(api::ResourceOf<corev1::Pod>(), pod_namespace, pod_name)] {
    if (!path.ok()) return reading->OnDone(path.status());
    http::AsyncHandlers handlers;
    handlers.loop = reply_on;
    handlers.on_head = [reading](const http::ClientResponse&) { reading->OnHead(); };
    handlers.on_data = [reading](absl::string_view data) { reading->OnData(data); };
    handlers.on_done = [reading](const absl::StatusOr<http::ClientResponse>& response) {
      reading->OnDone(response.status());
    };
    reading->request = connection_->Start({.path = absl::StrCat(*path, "/log", query),
                                           .timeout = absl::InfiniteDuration(),
                                           .follows = follows},
                                          std::move(handlers));
  });
}

void HttpsNodes::OpenProcess(const std::string& pod_namespace, const std::string& pod_name,
                             const std::string& container, ProcessRequest request,
                             Executor* reply_on, ProcessSink sink, ProcessStarted started) {
  const auto session =
      std::make_shared<ExecSession>(pod_name, reply_on, std::move(sink), std::move(started));
  const auto path = ObjectPath(api::ResourceOf<corev1::Pod>(), pod_namespace, pod_name);
  if (!path.ok()) return session->Refuse(path.status());
  if (request.command.empty()) {
    return session->Refuse(absl::UnimplementedError("a connection cannot attach to a container"));
  }
  session->SetRequest(absl::StrCat(*path, "/exec", QueryOfProcess(container, request)),
                      request.stdin);
  if (const absl::Status running = StartSession(session); !running.ok()) session->Refuse(running);
}

absl::Status HttpsNodes::StartSession(const std::shared_ptr<ExecSession>& session) {
  SKIFF_RETURN_IF_ERROR(session->OpenWakeUp());
  const MutexLock lock(&mutex_);
  if (stopped_) return ConnectionClosedError();
  std::erase_if(sessions_, [](const auto& each) { return each.expired(); });
  sessions_.push_back(session);
  return threads_.Start([session, connection = connection_] { session->Run(connection); });
}

void HttpsNodes::OpenPort(const std::string& /*pod_namespace*/, const std::string& /*pod_name*/,
                          uint16_t /*port*/, client::PortSide /*side*/, Executor* reply_on,
                          ProcessSink /*sink*/, ProcessStarted started) {
  reply_on->Post([started = std::move(started)]() mutable {
    std::move(started)(absl::UnimplementedError("a connection does not forward ports"));
  });
}

void HttpsNodes::Stop() {
  {
    const MutexLock lock(&mutex_);
    stopped_ = true;
    for (const std::weak_ptr<ExecSession>& each : sessions_) {
      if (const auto session = each.lock()) session->Abort();
    }
  }
  threads_.Join();
}

}  // namespace skiff::sdk
