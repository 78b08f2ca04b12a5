#include "http/parser.h"

#include <boost/asio/buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace skiff::http {

namespace beast = boost::beast;
using beast::http::error;

namespace {

// Beast 1.74 takes none at all for 0.
constexpr std::uint64_t kEndless = UINT64_MAX;
constexpr size_t kMostHeadBytes = 64 << 10;  // Of an answer.

// Beast 1.74 ends the program where the last chunk, "0\r\n\r\n", is the only one and comes in
// pieces: in chunks it gets no less than that at a time, as more must follow.
constexpr size_t kLeastOfChunks = 5;

template <typename Parser>
bool AwaitsChunk(Parser& parser, size_t size) {
  return size < kLeastOfChunks && parser.is_header_done() && parser.chunked();
}

// Up to and with the empty line; 0 if that has not come.
size_t HeadSize(absl::string_view text) {
  for (size_t at = text.find('\n'); at != absl::string_view::npos; at = text.find('\n', at + 1)) {
    const absl::string_view next = text.substr(at + 1, 2);
    if (absl::StartsWith(next, "\n")) return at + 2;
    if (next == "\r\n") return at + 3;
  }
  return 0;
}

// Simple servers and CGI programs end lines by a line feed alone (RFC 9112, 2.2).
std::string WithWholeLineEnds(absl::string_view head) {
  std::string out;
  for (const char c : head) {
    if (c == '\n' && !absl::EndsWith(out, "\r")) out.push_back('\r');
    out.push_back(c);
  }
  return out;
}

}  // namespace

class RequestParser::Beast final : public beast::http::basic_parser<true> {
 public:
  explicit Beast(const ParserLimits& limits) : limits_(limits) {
    header_limit(static_cast<std::uint32_t>(limits.header_bytes));
    body_limit(limits.body_bytes);
    eager(true);
  }

  Request request;
  bool begun = false;
  bool in_parts = false;
  bool head_taken = false;
  bool expects_continue = false;
  bool no_host = false;
  beast::error_code failure;

 private:
  void on_request_impl(beast::http::verb, beast::string_view method, beast::string_view target,
                       int version, beast::error_code& ec) override {
    request.method = std::string(method);
    request.version = version;
    if (!ReadTarget(absl::string_view(target.data(), target.size()), &request)) {
      ec = error::bad_target;
    }
    in_parts = limits_.in_parts != nullptr && limits_.in_parts(request);
    if (in_parts) body_limit(kEndless);
  }
  void on_response_impl(int, beast::string_view, int, beast::error_code&) override {}
  void on_field_impl(beast::http::field, beast::string_view name, beast::string_view value,
                     beast::error_code&) override {
    if (is_header_done()) return;  // A trailer, which servers in front do not look at.
    const std::string lower = absl::AsciiStrToLower(absl::string_view(name.data(), name.size()));
    std::string& slot = request.headers[lower];
    if (!slot.empty()) absl::StrAppend(&slot, BetweenRepeats(lower));
    slot.append(value.data(), value.size());
  }
  void on_header_impl(beast::error_code& ec) override {
    // RFC 9112 section 3.2.
    no_host = request.version >= 11 && !request.headers.contains("host");
    if (no_host) ec = error::bad_field;
    // RFC 9112 section 6.3: nobody can tell where such a body ends.
    if (request.headers.contains("transfer-encoding") && !chunked()) {
      ec = error::bad_transfer_encoding;
    }
    expects_continue = absl::EqualsIgnoreCase(request.Header("expect"), "100-continue");
  }
  void on_body_init_impl(const boost::optional<std::uint64_t>& size, beast::error_code&) override {
    if (size && !in_parts) request.body.reserve(static_cast<size_t>(*size));
  }
  std::size_t on_body_impl(beast::string_view body, beast::error_code&) override {
    request.body.append(body.data(), body.size());
    return body.size();
  }
  void on_chunk_header_impl(std::uint64_t, beast::string_view, beast::error_code&) override {}
  std::size_t on_chunk_body_impl(std::uint64_t, beast::string_view body,
                                 beast::error_code&) override {
    request.body.append(body.data(), body.size());
    return body.size();
  }
  void on_finish_impl(beast::error_code&) override { request.keep_alive = keep_alive(); }

  const ParserLimits& limits_;
};

RequestParser::RequestParser(ParserLimits limits)
    : limits_(limits), beast_(std::make_unique<Beast>(limits_)) {}

RequestParser::~RequestParser() = default;

RequestParser::State RequestParser::Feed(absl::string_view bytes, size_t* used) {
  *used = 0;
  if (!bytes.empty()) beast_->begun = true;
  while (!beast_->is_done()) {
    beast::error_code ec;
    const absl::string_view rest = bytes.substr(*used);
    if (rest.empty() || AwaitsChunk(*beast_, rest.size())) break;
    const size_t n = beast_->put(boost::asio::const_buffer(rest.data(), rest.size()), ec);
    *used += n;
    if (ec == error::need_more) break;
    if (ec) {
      beast_->failure = ec;
      return State::kFailed;
    }
    if (n == 0) break;
  }
  if (beast_->is_done()) return State::kDone;
  // Beast wants whole headers at once, and the head of a chunk, and trailers; what it did not take
  // must be offered again with more.
  if (bytes.size() - *used > limits_.header_bytes) {
    beast_->failure = error::header_limit;
    return State::kFailed;
  }
  if (beast_->is_header_done() && std::exchange(beast_->expects_continue, false)) {
    return State::kExpectContinue;
  }
  if (beast_->is_header_done() && beast_->in_parts && !std::exchange(beast_->head_taken, true)) {
    return State::kHead;
  }
  return State::kMore;
}

Request RequestParser::TakeHead() {
  beast_->request.keep_alive = beast_->keep_alive();
  Request out = beast_->request;
  beast_->request.body.clear();
  out.whole = false;
  return out;
}

std::string RequestParser::TakeBody() { return std::exchange(beast_->request.body, ""); }

Request RequestParser::TakeRequest() {
  Request out = std::move(beast_->request);
  // Where the last one was: a parser is of use once.
  std::destroy_at(beast_.get());
  std::construct_at(beast_.get(), limits_);
  return out;
}

int RequestParser::error_status() const {
  if (beast_->failure == error::header_limit) return 431;
  if (beast_->failure == error::body_limit) return 413;
  return 400;
}

std::string RequestParser::error_text() const {
  switch (error_status()) {
    case 431:
      return absl::StrCat("the request's headers are too large: limit is ", limits_.header_bytes,
                          " bytes");
    case 413:
      return absl::StrCat("limit is ", limits_.body_bytes, " bytes");
    default:
      return absl::StrCat("malformed HTTP request: ",
                          beast_->no_host ? "it has no Host header" : beast_->failure.message());
  }
}

bool RequestParser::started() const { return beast_->begun; }

bool RequestParser::in_body() const { return beast_->is_header_done(); }

size_t RequestParser::body_bytes() const { return beast_->request.body.size(); }

class ResponseParser::Beast final : public beast::http::basic_parser<false> {
 public:
  int status = 0;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;

 private:
  void on_request_impl(beast::http::verb, beast::string_view, beast::string_view, int,
                       beast::error_code&) override {}
  void on_response_impl(int code, beast::string_view, int, beast::error_code&) override {
    status = code;
  }
  void on_field_impl(beast::http::field, beast::string_view name, beast::string_view value,
                     beast::error_code&) override {
    headers.emplace_back(std::string(name), std::string(value));
  }
  void on_header_impl(beast::error_code&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, beast::error_code&) override {}
  std::size_t on_body_impl(beast::string_view part, beast::error_code&) override {
    body.append(part.data(), part.size());
    return part.size();
  }
  void on_chunk_header_impl(std::uint64_t, beast::string_view, beast::error_code&) override {}
  std::size_t on_chunk_body_impl(std::uint64_t, beast::string_view part,
                                 beast::error_code&) override {
    body.append(part.data(), part.size());
    return part.size();
  }
  void on_finish_impl(beast::error_code&) override {}
};

ResponseParser::ResponseParser(bool to_head) : to_head_(to_head) { Begin(); }

void ResponseParser::Begin() {
  beast_ = std::make_unique<Beast>();
  beast_->header_limit(2 * kMostHeadBytes);
  beast_->body_limit(kEndless);
  beast_->eager(true);
  beast_->skip(to_head_);
}

ResponseParser::~ResponseParser() = default;

// Takes what it parses off the front.
bool ResponseParser::Put(absl::string_view* bytes) {
  while (!bytes->empty() && !beast_->is_done() && !AwaitsChunk(*beast_, bytes->size())) {
    beast::error_code ec;
    const size_t n = beast_->put(boost::asio::const_buffer(bytes->data(), bytes->size()), ec);
    bytes->remove_prefix(n);
    if (ec == error::need_more) return true;
    if (ec) return false;
  }
  return true;
}

ResponseParser::State ResponseParser::Feed(absl::string_view bytes) {
  const std::string text = absl::StrCat(std::exchange(input_, ""), bytes);
  absl::string_view rest = text;
  while (!beast_->is_done() && !beast_->is_header_done()) {
    const size_t end = HeadSize(rest);
    if (end == 0) {
      input_ = std::string(rest);
      return input_.size() > kMostHeadBytes ? State::kFailed : State::kMore;
    }
    const std::string lines = WithWholeLineEnds(rest.substr(0, end));
    rest.remove_prefix(end);
    absl::string_view head = lines;
    if (!Put(&head) || !beast_->is_header_done()) return State::kFailed;
    if (beast_->status / 100 == 1 && beast_->status != 101) Begin();
  }
  if (!Put(&rest)) return State::kFailed;
  input_ = std::string(rest);
  if (beast_->is_done()) return State::kDone;
  // What is not taken now is the size of a chunk, or follows the last.
  return input_.size() > kMostHeadBytes ? State::kFailed : State::kMore;
}

ResponseParser::State ResponseParser::End() {
  if (!has_head()) return State::kFailed;
  beast::error_code ec;
  if (!beast_->is_done()) beast_->put_eof(ec);
  return beast_->is_done() && !ec ? State::kDone : State::kFailed;
}

bool ResponseParser::has_head() const { return beast_->is_header_done(); }
int ResponseParser::status() const { return beast_->status; }
const std::vector<std::pair<std::string, std::string>>& ResponseParser::headers() const {
  return beast_->headers;
}
std::optional<uint64_t> ResponseParser::length() const {
  const auto length = beast_->content_length();
  return length ? std::optional<uint64_t>(*length) : std::nullopt;
}
std::string ResponseParser::TakeBody() { return std::exchange(beast_->body, ""); }

bool PercentDecode(absl::string_view text, bool plus_is_space, std::string* out) {
  out->clear();
  out->reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '+' && plus_is_space) {
      out->push_back(' ');
    } else if (text[i] != '%') {
      out->push_back(text[i]);
    } else {
      if (i + 2 >= text.size() || !absl::ascii_isxdigit(text[i + 1]) ||
          !absl::ascii_isxdigit(text[i + 2])) {
        return false;
      }
      const char byte =
          static_cast<char>(std::stoi(std::string(text.substr(i + 1, 2)), nullptr, 16));
      if (byte == '\0') return false;
      out->push_back(byte);
      i += 2;
    }
  }
  return true;
}

bool ReadTarget(absl::string_view target, Request* request) {
  target = target.substr(0, target.find('#'));
  const size_t mark = target.find('?');
  if (mark != absl::string_view::npos) {
    request->raw_query = std::string(target.substr(mark + 1));
    request->query = ParseQuery(request->raw_query);
  }
  return !target.empty() && target[0] == '/' &&
         PercentDecode(target.substr(0, mark), /*plus_is_space=*/false, &request->path);
}

std::vector<std::pair<std::string, std::string>> ParseQuery(absl::string_view text) {
  std::vector<std::pair<std::string, std::string>> out;
  for (const absl::string_view part : absl::StrSplit(text, '&', absl::SkipEmpty())) {
    const size_t equals = part.find('=');
    std::string key;
    std::string value;
    if (!PercentDecode(part.substr(0, equals), true, &key)) continue;
    if (equals != absl::string_view::npos) PercentDecode(part.substr(equals + 1), true, &value);
    out.emplace_back(std::move(key), std::move(value));
  }
  return out;
}

}  // namespace skiff::http
