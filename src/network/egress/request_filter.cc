#include "network/egress/request_filter.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace skiff::network::egress {
namespace {

// Tells other protocols from HTTP/1 without waiting for the end of a head.
bool MayBeginRequest(absl::string_view input) {
  const size_t end = input.find('\n');
  if (end == absl::string_view::npos) return input == "\r" || absl::ascii_isalpha(input[0]);
  return absl::StrContains(input.substr(0, end), " HTTP/1.");
}

bool IsPlainTarget(absl::string_view target) {
  return (target == "*" || absl::StartsWith(target, "/")) &&
         absl::c_none_of(target, absl::ascii_iscntrl);
}

void AppendRequestHead(const ingress::Http1Head& request, bool upgrades, std::string* out) {
  const ingress::Head& head = request.head;
  absl::StrAppend(out, head.method, " ", head.target, request.http10 ? " HTTP/1.0" : " HTTP/1.1",
                  "\r\nHost: ", head.authority, "\r\n");
  ingress::AppendFields(head.fields, out);
  if (head.length) absl::StrAppend(out, "Content-Length: ", *head.length, "\r\n");
  if (request.chunked) out->append("Transfer-Encoding: chunked\r\n");
  if (head.expects_continue) out->append("Expect: 100-continue\r\n");
  // Some servers do not read a body that they do not expect, and take it for the next request.
  const bool has_odd_body = (request.chunked || head.length.value_or(0) > 0) &&
                            head.method != "POST" && head.method != "PUT" && head.method != "PATCH";
  if (upgrades) {
    out->append("Connection: Upgrade\r\nUpgrade: websocket\r\n");
  } else if (!request.keep_alive || has_odd_body) {
    out->append("Connection: close\r\n");
  } else if (request.http10) {
    out->append("Connection: keep-alive\r\n");
  }
  out->append("\r\n");
}

}  // namespace

std::string SiteOfAuthority(absl::string_view authority) {
  const size_t colon = authority.rfind(':');
  if (colon != absl::string_view::npos &&
      absl::c_all_of(authority.substr(colon + 1), absl::ascii_isdigit)) {
    authority = authority.substr(0, colon);
  }
  return absl::AsciiStrToLower(absl::StripSuffix(authority, "."));
}

RequestFilter::Result RequestFilter::Feed(absl::string_view input, std::string* out) {
  input_.append(input.data(), input.size());
  absl::string_view rest = input_;
  Result result = Result::kOk;
  for (bool more = true; std::exchange(more, false) && result == Result::kOk;) {
    if (state_ == State::kHead) {
      result = ReadHead(&rest, out, &more);
    } else if (state_ == State::kBody) {
      result = ReadBody(&rest, out, &more);
    } else if (state_ == State::kUpgraded) {
      absl::StrAppend(out, std::exchange(rest, {}));
    }
  }
  input_.erase(0, input_.size() - rest.size());
  return result;
}

RequestFilter::Result RequestFilter::ReadHead(absl::string_view* input, std::string* out,
                                              bool* more) {
  while (absl::ConsumePrefix(input, "\r\n")) searched_ = 0;  // RFC 9112, section 2.2.
  if (input->empty()) return Result::kOk;
  if (!MayBeginRequest(*input)) return Result::kMalformed;
  const size_t size = ingress::FindHeadEnd(*input, std::exchange(searched_, input->size()));
  if (size == 0) return input->size() < ingress::kMaxHeadBytes ? Result::kOk : Result::kMalformed;
  const absl::string_view text = input->substr(0, size);
  input->remove_prefix(size);
  searched_ = 0;
  *more = true;
  return OnHead(text, out);
}

RequestFilter::Result RequestFilter::OnHead(absl::string_view text, std::string* out) {
  ingress::Http1Head request;
  const ingress::Head& head = request.head;
  if (ingress::ParseRequestHead(text, &request) != 0) return Result::kMalformed;
  std::string site = SiteOfAuthority(head.authority);
  if (site.empty() || !IsPlainTarget(head.target) ||
      absl::EqualsIgnoreCase(head.method, "CONNECT")) {
    return Result::kMalformed;
  }
  const bool is_first = site_.empty();
  if (!is_first && site != site_) {
    other_site_ = std::move(site);
    return Result::kOtherSite;
  }
  site_ = std::move(site);
  chunked_ = request.chunked;
  // Only the answer to the first request can be found without parsing responses.
  const bool upgrades = is_first && absl::EqualsIgnoreCase(head.upgrade, "websocket") &&
                        !chunked_ && head.length.value_or(0) == 0;
  AppendRequestHead(request, upgrades, out);
  chunked_ ? body_.ExpectChunks() : body_.ExpectLength(head.length.value_or(0));
  state_ = upgrades ? State::kAwaitsUpgrade : State::kBody;
  return Result::kOk;
}

RequestFilter::Result RequestFilter::ReadBody(absl::string_view* input, std::string* out,
                                              bool* more) {
  using enum ingress::BodyDecoder::Step;
  absl::string_view data;
  ingress::Fields trailers;
  const ingress::BodyDecoder::Step step = body_.Next(input, &data, &trailers);
  *more = step != kNeedInput;
  if (step == kData && chunked_) absl::StrAppend(out, absl::Hex(data.size()), "\r\n", data, "\r\n");
  if (step == kData && !chunked_) absl::StrAppend(out, data);
  if (step == kEnd && chunked_) {
    out->append("0\r\n");
    ingress::AppendFields(trailers, out);
    out->append("\r\n");
  }
  if (step == kEnd) state_ = State::kHead;
  return step == kMalformed ? Result::kMalformed : Result::kOk;
}

void RequestFilter::OnUpgradeAnswer(absl::string_view status) {
  state_ = status == "HTTP/1.1 101" ? State::kUpgraded : State::kHead;
}

}  // namespace skiff::network::egress
