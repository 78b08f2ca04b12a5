#include "network/ingress/text_template.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/percent_encode.h"

namespace skiff::network::ingress {
namespace {

absl::string_view QueryOfTarget(absl::string_view target) {
  const size_t mark = target.find('?');
  return mark == absl::string_view::npos ? absl::string_view() : target.substr(mark + 1);
}

// Returns nothing for an unknown name.
std::optional<std::string> PlainVariable(const Request& request, absl::string_view name) {
  const Head& head = request.head;
  const auto is = [name](std::initializer_list<absl::string_view> names) {
    return absl::c_linear_search(names, name);
  };
  if (is({"host", "server_name"})) return std::string(request.host);
  if (is({"http_host", "best_http_host"})) return std::string(head.authority);
  if (is({"scheme", "pass_access_scheme"})) return request.client.https ? "https" : "http";
  if (is({"remote_addr", "binary_remote_addr", "proxy_add_x_forwarded_for"})) {
    return std::string(request.client.address);
  }
  if (name == "request_method") return std::string(head.method);
  if (name == "request_uri") return std::string(head.target);
  if (name == "escaped_request_uri") return PercentEncode(head.target, "-._~");
  if (name == "uri") return std::string(head.target.substr(0, head.target.find('?')));
  if (is({"args", "query_string"})) return std::string(QueryOfTarget(head.target));
  if (name == "is_args") return QueryOfTarget(head.target).empty() ? "" : "?";
  if (name == "http_upgrade") return std::string(head.upgrade);
  return std::nullopt;
}

std::string QueryArgument(const Request& request, absl::string_view name) {
  for (absl::string_view item : absl::StrSplit(QueryOfTarget(request.head.target), '&')) {
    if (absl::ConsumePrefix(&item, name) && absl::ConsumePrefix(&item, "=")) {
      return std::string(item);
    }
  }
  return "";
}

}  // namespace

std::optional<TextTemplate::Part> TextTemplate::VariableNamed(absl::string_view name) {
  if (PlainVariable({Head(), Client(), ""}, name)) {
    return Part{[](const Request& request, absl::string_view known) {
                  return *PlainVariable(request, known);
                },
                std::string(name)};
  }
  if (absl::ConsumePrefix(&name, "http_")) {
    return Part{[](const Request& request, absl::string_view field) {
                  return std::string(FieldValue(request.head.fields, field));
                },
                absl::StrReplaceAll(name, {{"_", "-"}})};
  }
  if (absl::ConsumePrefix(&name, "cookie_")) {
    return Part{[](const Request& request, absl::string_view cookie) {
                  return std::string(CookieValue(request.head.fields, cookie));
                },
                std::string(name)};
  }
  if (absl::ConsumePrefix(&name, "arg_")) return Part{QueryArgument, std::string(name)};
  return std::nullopt;
}

std::optional<TextTemplate> TextTemplate::Parse(absl::string_view text) {
  if (absl::c_any_of(text, absl::ascii_iscntrl)) return std::nullopt;
  TextTemplate out;
  while (!text.empty()) {
    if (!absl::ConsumePrefix(&text, "$")) {
      out.parts_.push_back({nullptr, std::string(text.substr(0, text.find('$')))});
      text.remove_prefix(out.parts_.back().text.size());
      continue;
    }
    const bool braces = absl::ConsumePrefix(&text, "{");
    size_t size = 0;
    while (size < text.size() && (absl::ascii_isalnum(text[size]) || text[size] == '_')) ++size;
    std::optional<Part> part = VariableNamed(text.substr(0, size));
    text.remove_prefix(size);
    if (!part || (braces && !absl::ConsumePrefix(&text, "}"))) return std::nullopt;
    out.parts_.push_back(*std::move(part));
  }
  return out;
}

// A long template that repeats a long field must not take the process's memory.
std::string TextTemplate::Expand(const Request& request) const {
  std::string out;
  for (const Part& part : parts_) {
    if (out.size() > kMaxHeadBytes) break;
    out += part.variable == nullptr ? part.text : part.variable(request, part.text);
  }
  return out;
}

}  // namespace skiff::network::ingress
