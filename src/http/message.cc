#include "http/message.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"

namespace skiff::http {

absl::string_view Request::Query(absl::string_view name) const {
  for (const auto& [key, value] : query) {
    if (key == name) return value;
  }
  return "";
}

bool Request::HasQuery(absl::string_view name) const {
  for (const auto& [key, value] : query) {
    if (key == name) return true;
  }
  return false;
}

bool Request::Flag(absl::string_view name) const {
  const absl::string_view value = Query(name);
  return HasQuery(name) && value != "0" && !absl::EqualsIgnoreCase(value, "false");
}

absl::string_view Request::Header(absl::string_view lower_case_name) const {
  const auto it = headers.find(lower_case_name);
  return it == headers.end() ? "" : absl::string_view(it->second);
}

bool Request::HeaderHas(absl::string_view lower_case_name, absl::string_view item) const {
  for (const absl::string_view part : absl::StrSplit(Header(lower_case_name), ',')) {
    if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(part), item)) return true;
  }
  return false;
}

size_t Request::bytes() const {
  size_t out = method.size() + path.size() + raw_query.size() + body.size();
  for (const auto& [name, value] : query) out += name.size() + value.size();
  for (const auto& [name, value] : headers) out += name.size() + value.size();
  return out;
}

const absl::string_view* FirstServed(absl::string_view offered,
                                     std::span<const absl::string_view> served) {
  for (const absl::string_view part : absl::StrSplit(offered, ',')) {
    const auto found = std::find(served.begin(), served.end(), absl::StripAsciiWhitespace(part));
    if (found != served.end()) return &*found;
  }
  return nullptr;
}

size_t Response::body_bytes() const {
  size_t out = 0;
  for (const auto& piece : body) out += piece->size();
  return out;
}

Response Response::Text(int status, std::string text, std::string content_type) {
  Response out;
  out.status = status;
  out.headers.emplace_back("Content-Type", std::move(content_type));
  out.body.push_back(std::make_shared<const std::string>(std::move(text)));
  return out;
}

void SendText(Exchange& exchange, int status, std::string text) {
  Response response = Response::Text(status, std::move(text));
  response.headers.emplace_back("Cache-Control", kPrivate);
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  exchange.Send(std::move(response));
}

}  // namespace skiff::http
