#include "apiserver/testing/test_hooks.h"

#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "apiserver/audit/audited_exchange.h"
#include "apiserver/http/answer.h"

namespace skiff::apiserver {
namespace {

RecordEntry EntryOfRequest(const http::Request& request, const http::RequestInfo& info) {
  RecordEntry out;
  if (!info.is_resource) return out;
  const bool stores = !http::IsRead(request) && !request.HasQuery("dryRun") &&
                      info.subresource != "proxy" && info.subresource != "token";
  if (stores) out.type = RecordEntry::Type::kWrite;
  if (info.verb == "watch") out.type = RecordEntry::Type::kWatch;
  out.verb = absl::StrCat(info.verb, info.subresource.empty() ? "" : " ", info.subresource);
  out.resource = absl::StrCat(info.resource, info.group.empty() ? "" : ".", info.group);
  if (info.resource != "namespaces") out.name_space = std::string(info.name_space);
  out.name = std::string(info.name);
  out.cached = !stores && request.Query("resourceVersion") == "0";
  return out;
}

// Keeps a request open until its client goes away.
void LeaveUnanswered(const std::shared_ptr<http::Exchange>& exchange) {
  exchange->OnClose([exchange] {});
}

// A request of a client under test. It counts as answered when its response begins.
class TestExchange final : public http::Exchange {
 public:
  TestExchange(std::shared_ptr<http::Exchange> inner, std::shared_ptr<TestClient> client,
               TestClient::Ticket ticket, RecordEntry entry)
      : inner_(std::move(inner)),
        client_(std::move(client)),
        ticket_(ticket),
        entry_(std::move(entry)) {}
  ~TestExchange() override { End(0); }
  TestExchange(const TestExchange&) = delete;
  TestExchange& operator=(const TestExchange&) = delete;

  const http::Request& request() const override { return inner_->request(); }
  const TlsSession* tls() const override { return inner_->tls(); }
  std::string client_address() const override { return inner_->client_address(); }
  void ReadBody(http::BodySink sink) override { inner_->ReadBody(std::move(sink)); }
  void PauseBody(bool paused) override { inner_->PauseBody(paused); }
  bool Write(std::vector<http::Piece> pieces) override { return inner_->Write(std::move(pieces)); }
  void Finish() override { inner_->Finish(); }
  size_t queued_bytes() const override { return inner_->queued_bytes(); }
  void OnTaken(std::function<void()> callback) override { inner_->OnTaken(std::move(callback)); }
  void OnClose(std::function<void()> callback) override { inner_->OnClose(std::move(callback)); }
  void Observe(const std::shared_ptr<http::AnswerObserver>& observer) override {
    inner_->Observe(observer);
  }

  void Start(http::Response head) override {
    entry_.type = entry_.type == RecordEntry::Type::kWrite ? RecordEntry::Type::kRead : entry_.type;
    End(head.status);
    inner_->Start(std::move(head));
  }
  std::shared_ptr<http::Duplex> Upgrade(http::Response head) override {
    End(101);
    return inner_->Upgrade(std::move(head));
  }
  void Send(http::Response response) override {
    if (!reply_ && entry_.type == RecordEntry::Type::kWrite) ReadResult(response);
    End(response.status);
    if (reply_ == TestClient::Reply::kNone) return LeaveUnanswered(inner_);
    if (reply_ == TestClient::Reply::kTimeout) return http::SendError(*inner_, LostReplyError());
    inner_->Send(std::move(response));
  }

 private:
  // Finds the generated name, and the revision that tells whether anything has changed.
  void ReadResult(const http::Response& response) {
    const api::JsonValue body = http::DecodedBody(response);
    const api::JsonValue* meta = body.Find("metadata");
    if (meta == nullptr) return;
    if (entry_.name.empty()) entry_.name = meta->TextOf("name");
    if (!absl::SimpleAtoi(meta->TextOf("resourceVersion"), &entry_.revision) ||
        entry_.verb == "deletecollection") {
      entry_.revision = 0;
    }
  }

  void End(int code) {
    if (reply_) return;
    entry_.code = code;
    reply_ = client_->EndRequest(ticket_, entry_);
  }

  const std::shared_ptr<http::Exchange> inner_;
  const std::shared_ptr<TestClient> client_;
  const TestClient::Ticket ticket_;
  RecordEntry entry_;
  std::optional<TestClient::Reply> reply_;
};

}  // namespace

absl::Status LostReplyError() {
  return api::ServerTimeout("the reply was lost, because a fault was injected");
}

std::shared_ptr<http::Exchange> TestHooks::Intercept(
    const std::shared_ptr<http::Exchange>& exchange, const http::RequestInfo& info,
    const User& user, Executor* loop) {
  if (Serve(exchange, user, loop)) return nullptr;
  std::shared_ptr<TestClient> client = ClientOf(user);
  if (client == nullptr) return exchange;
  RecordEntry entry = EntryOfRequest(exchange->request(), info);
  const std::optional<TestClient::Ticket> ticket = client->BeginRequest(entry);
  if (!ticket) {
    LeaveUnanswered(exchange);
    return nullptr;
  }
  return std::make_shared<TestExchange>(exchange, std::move(client), *ticket, std::move(entry));
}

std::shared_ptr<const store::Snapshot> TestHooks::StaleState(const http::Request& request,
                                                             const api::ResourceInfo& resource,
                                                             const User& user) {
  const std::shared_ptr<TestClient> client = ClientOf(user);
  if (client == nullptr || request.HasQuery("continue")) return nullptr;
  const absl::string_view version = request.Query("resourceVersion");
  // A request for a given revision or a later one must not get an earlier state.
  if (!version.empty() && version != "0") return nullptr;
  return client->StaleState(resource.qualified(), version == "0");
}

}  // namespace skiff::apiserver
