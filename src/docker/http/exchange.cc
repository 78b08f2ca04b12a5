#include "docker/http/exchange.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "docker/http/connection.h"
#include "docker/http/errors.h"

namespace skiff::docker {
namespace {

constexpr size_t kMaxJsonBytes = 16 << 20;

absl::string_view ReasonPhrase(int status) {
  static constexpr std::pair<int, const char*> kPhrases[] = {
      {101, "UPGRADED"},        {200, "OK"},
      {201, "Created"},         {204, "No Content"},
      {304, "Not Modified"},    {400, "Bad Request"},
      {401, "Unauthorized"},    {403, "Forbidden"},
      {404, "Not Found"},       {409, "Conflict"},
      {501, "Not Implemented"}, {503, "Service Unavailable"}};
  for (const auto& [code, phrase] : kPhrases) {
    if (code == status) return phrase;
  }
  return status == 500 ? "Internal Server Error" : "Status";
}

class RegisteredCallback final : public Exchange::CloseWatch {
 public:
  RegisteredCallback(Connection* connection, std::function<void()> callback)
      : connection_(connection), key_(connection->AddCallback(std::move(callback))) {}
  ~RegisteredCallback() override { connection_->RemoveCallback(key_); }

 private:
  Connection* const connection_;
  const uint64_t key_;
};

}  // namespace

Exchange::Exchange(Connection* connection, http::Request head)
    : connection_(connection), head_(std::move(head)) {}

void Exchange::SetRoute(int version, std::string name) {
  version_ = version;
  name_ = std::move(name);
}

std::vector<std::string> Exchange::QueryAll(absl::string_view key) const {
  std::vector<std::string> values;
  for (const auto& [name, value] : head_.query) {
    if (name == key) values.push_back(value);
  }
  return values;
}

bool Exchange::QueryBool(absl::string_view key, bool if_absent) const {
  if (!head_.HasQuery(key)) return if_absent;
  const std::string value = absl::AsciiStrToLower(absl::StripAsciiWhitespace(head_.Query(key)));
  return !value.empty() && value != "0" && value != "no" && value != "false" && value != "none";
}

absl::StatusOr<int64_t> Exchange::QueryInt(absl::string_view key, int64_t if_absent) const {
  const absl::string_view text = head_.Query(key);
  int64_t value = if_absent;
  if (text.empty() || absl::SimpleAtoi(text, &value)) return value;
  return absl::InvalidArgumentError(
      absl::StrCat("invalid parameter ", key, ": \"", text, "\" is not an integer"));
}

absl::StatusOr<absl::string_view> Exchange::Read() {
  if (state_ == State::kHijacked) return connection_->ReadRaw();
  return connection_->ReadBody();
}

absl::StatusOr<Json> Exchange::ReadJson() {
  std::string text;
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view bytes, Read());
    if (bytes.empty()) break;
    absl::StrAppend(&text, bytes);
    if (text.size() > kMaxJsonBytes) {
      return absl::InvalidArgumentError("invalid JSON: the body is larger than 16 MiB");
    }
  }
  if (absl::StripAsciiWhitespace(text).empty()) return Json();
  absl::StatusOr<Json> json = Json::Parse(text);
  if (!json.ok()) return Annotate(json.status(), "invalid JSON");
  return json;
}

bool Exchange::DiscardBody() {
  while (true) {
    const absl::StatusOr<absl::string_view> bytes = connection_->ReadBody();
    if (!bytes.ok() || bytes->empty()) return bytes.ok();
  }
}

void Exchange::SetHeader(absl::string_view header, absl::string_view value) {
  absl::StrAppend(&headers_, header, ": ", absl::StrReplaceAll(value, {{"\r", " "}, {"\n", " "}}),
                  "\r\n");
}

std::string Exchange::Head(int status, absl::string_view content_type,
                           absl::string_view framing) const {
  std::string head = absl::StrCat("HTTP/1.", head_.version % 10, " ", status, " ",
                                  ReasonPhrase(status), "\r\nApi-Version: 1.", kNewestApiVersion,
                                  "\r\nDocker-Experimental: false\r\nOstype: linux\r\n");
  if (!content_type.empty()) absl::StrAppend(&head, "Content-Type: ", content_type, "\r\n");
  absl::StrAppend(&head, "Server: Skiff\r\n", headers_, framing, "\r\n");
  return head;
}

absl::Status Exchange::Send(int status) { return SendBytes("", "", status); }

absl::Status Exchange::SendJson(const Json& body, int status) {
  return SendBytes(kJsonType, body.ToString() + "\n", status);
}

absl::Status Exchange::SendBytes(absl::string_view content_type, absl::string_view body,
                                 int status) {
  if (responded()) return absl::InternalError("the response has already begun");
  state_ = State::kSent;
  const bool has_body = status != 204 && status != 304;
  const std::string length = has_body ? absl::StrCat("Content-Length: ", body.size(), "\r\n") : "";
  connection_
      ->Write({Head(status, content_type, length), has_body && head_.method != "HEAD" ? body : ""})
      .IgnoreError();
  return absl::OkStatus();
}

absl::Status Exchange::StartStream(absl::string_view content_type, int status) {
  if (responded()) return absl::InternalError("the response has already begun");
  state_ = State::kStreaming;
  json_stream_ = content_type == kJsonType;
  return connection_->Write(
      {Head(status, content_type, head_.version > 10 ? "Transfer-Encoding: chunked\r\n" : "")});
}

absl::Status Exchange::Hijack(absl::string_view content_type) {
  if (responded()) return absl::InternalError("the response has already begun");
  if (!DiscardBody()) return absl::InvalidArgumentError("the request's body is incomplete");
  state_ = State::kHijacked;
  absl::Status sent = connection_->Write(
      {head_.Header("upgrade").empty()
           ? Head(200, content_type, "")
           : Head(101, content_type, "Connection: Upgrade\r\nUpgrade: tcp\r\n")});
  // docker-py reads the head through a buffer and the stream from the socket, so it would lose
  // output that arrives together with the head.
  constexpr absl::Duration kLongestPause = absl::Milliseconds(500);
  int unread = 0;
  for (absl::Duration pause = absl::Microseconds(50);
       pause < kLongestPause && ioctl(connection_->fd(), SIOCOUTQ, &unread) == 0 && unread > 0 &&
       cancellation()->Sleep(pause);
       pause *= 1.5) {
  }
  return sent;
}

absl::Status Exchange::Write(absl::string_view bytes) {
  if (bytes.empty()) return absl::OkStatus();
  if (state_ == State::kHijacked || head_.version == 10) return connection_->Write({bytes});
  return connection_->Write({absl::StrCat(absl::Hex(bytes.size()), "\r\n"), bytes, "\r\n"});
}

absl::Status Exchange::WriteJson(const Json& message) { return Write(message.ToString() + "\n"); }

void Exchange::CloseWrite() { shutdown(connection_->fd(), SHUT_WR); }

void Exchange::CloseRead() { shutdown(connection_->fd(), SHUT_RD); }

http::Cancellation* Exchange::cancellation() const { return connection_->cancellation(); }

std::unique_ptr<Exchange::CloseWatch> Exchange::OnClose(std::function<void()> callback) {
  return std::make_unique<RegisteredCallback>(connection_, std::move(callback));
}

bool Exchange::Finish(const absl::Status& result) {
  if (state_ == State::kHijacked) return false;
  const absl::string_view message = result.message();
  if (state_ == State::kNew) {
    if (result.ok()) Send(200).IgnoreError();
    if (!result.ok())
      SendJson(JsonObject({{"message", message}}), HttpStatusOf(result)).IgnoreError();
  } else if (state_ == State::kStreaming) {
    if (!result.ok() && !json_stream_) return false;
    if (!result.ok()) {
      WriteJson(
          JsonObject({{"errorDetail", JsonObject({{"message", message}})}, {"error", message}}))
          .IgnoreError();
    }
    if (head_.version > 10) connection_->Write({"0\r\n\r\n"}).IgnoreError();
  }
  // Many clients read the response only when they have sent all of the body.
  return DiscardBody() && head_.keep_alive && head_.version > 10;
}

}  // namespace skiff::docker
