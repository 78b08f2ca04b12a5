#include "network/ingress/forwarded_head.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "network/ingress/request_routing.h"

namespace skiff::network::ingress {
namespace {

// A request gets this field where the last five fields cannot show that it has come back.
constexpr Field kHopField = {"Via", "1.1 skiff-ingress"};
constexpr int kMaxProxyHops = 4;

bool IsHopField(const Field& field) {
  return field.value == kHopField.value && absl::EqualsIgnoreCase(field.name, kHopField.name);
}

// CGI reads '_' as '-', and Proxy as HTTP_PROXY.
bool IsProxyField(absl::string_view name) {
  const char first = absl::ascii_tolower(name[0]);
  if (first != 'x' && first != 'f' && first != 'p') return false;
  std::string plain = absl::AsciiStrToLower(name);
  std::replace(plain.begin(), plain.end(), '_', '-');
  for (const absl::string_view part : {"for", "host", "port", "proto", "scheme", "ssl"}) {
    if (absl::StartsWith(plain, "x-forwarded-") && plain.substr(12) == part) return true;
  }
  return plain == "x-real-ip" || plain == "forwarded" || plain == "proxy";
}

bool IsCookie(const Field& field) {
  return field.name.size() == 6 && absl::EqualsIgnoreCase(field.name, "cookie");
}

}  // namespace

bool IsReservedField(const RoutePolicy& policy, absl::string_view name) {
  const auto is_named = [name](const std::string& other) { return IsSameFieldName(name, other); };
  return IsProxyField(name) || (policy.basic_auth && is_named("authorization")) ||
         (policy.external_auth &&
          absl::c_any_of(policy.external_auth->response_fields, is_named)) ||
         absl::c_any_of(policy.request_edits,
                        [&](const auto& edit) { return is_named(edit.name); });
}

bool CameFromThisProxy(const Request& request) {
  const Fields& fields = request.head.fields;
  if (absl::c_count_if(fields, IsHopField) >= kMaxProxyHops) return true;
  // On the second lap, it ends with the fields that Assign adds, and they name its own sender.
  constexpr size_t kAdded = 5;
  const absl::string_view address = request.client.address;
  if (request.client.behind_proxy || fields.size() < kAdded || fields.back().value != address) {
    return false;
  }
  const Field* const added = &fields[fields.size() - kAdded];
  return absl::EqualsIgnoreCase(added[0].name, "x-forwarded-for") && added[0].value == address &&
         absl::EqualsIgnoreCase(added[2].name, "x-forwarded-port") &&
         absl::EqualsIgnoreCase(fields.back().name, "x-real-ip");
}

absl::string_view ForwardedHead::Keep(absl::string_view text) {
  char* const start = text_.data() + used_;
  std::copy(text.begin(), text.end(), start);
  used_ += text.size();
  return {start, text.size()};
}

// HTTP/2 splits the Cookie field, and HTTP/1.1 needs it whole (RFC 9113, 8.2.3).
void ForwardedHead::JoinCookies(const Fields& fields) {
  const size_t start = used_;
  for (const Field& field : fields) {
    if (!IsCookie(field)) continue;
    if (used_ != start) Keep("; ");
    Keep(field.value);
  }
  if (used_ != start) head_.fields.push_back({"Cookie", {text_.data() + start, used_ - start}});
}

void ForwardedHead::Assign(const Request& original, absl::string_view target) {
  const Head& request = original.head;
  const Client& client = original.client;
  if (target.empty()) target = request.target;
  size_t size = request.method.size() + target.size() + request.authority.size() +
                request.upgrade.size() + client.address.size();
  for (const Field& field : request.fields) size += field.name.size() + field.value.size();
  text_.resize(size);
  head_.method = Keep(request.method);
  head_.target = Keep(target);
  head_.authority = Keep(request.authority);
  head_.length = request.length;
  // Some servers require a length with POST, PUT and PATCH, and HTTP/2 clients send none.
  if (!request.has_body && absl::StartsWith(request.method, "P")) head_.length = 0;
  // HTTP/2 can have both a length and trailers. In HTTP/1.1, trailers need chunks.
  if (request.has_body && !FieldValue(request.fields, "trailer").empty()) head_.length.reset();
  head_.has_body = request.has_body;
  head_.accepts_trailers = request.accepts_trailers;
  // After an upgrade to h2c, the client's requests would reach the back end without being routed.
  if (!request.has_body && !request.upgrade.empty() &&
      !absl::StrContains(absl::AsciiStrToLower(request.upgrade), "h2")) {
    head_.upgrade = Keep(request.upgrade);
  }
  for (const Field& field : request.fields) {
    if (IsCookie(field) || IsProxyField(field.name)) continue;
    head_.fields.push_back({Keep(field.name), Keep(field.value)});
  }
  JoinCookies(request.fields);
  // The fields from which a proxy's values come were not copied, so these fit.
  const absl::string_view address = Keep(client.address);
  const absl::string_view host =
      client.forwarded_host.empty() ? head_.authority : Keep(client.forwarded_host);
  absl::string_view port =
      client.forwarded_port.empty() ? SplitAuthority(host).port : Keep(client.forwarded_port);
  if (port.empty()) port = client.https ? "443" : "80";
  if (client.behind_proxy) CountHop();
  head_.fields.insert(head_.fields.end(), {{"X-Forwarded-For", address},
                                           {"X-Forwarded-Host", host},
                                           {"X-Forwarded-Port", port},
                                           {"X-Forwarded-Proto", client.https ? "https" : "http"},
                                           {"X-Real-IP", address}});
}

void ForwardedHead::ApplyPolicy(const RoutePolicy& policy, const Request& request) {
  if (!policy.upstream_host.empty())
    head_.authority = KeepLater(policy.upstream_host.Expand(request));
  if (policy.basic_auth) Remove("authorization");
  if (policy.external_auth) {
    for (const std::string& name : policy.external_auth->response_fields) Remove(name);
  }
  Edit(policy.request_edits, request);
}

void ForwardedHead::Edit(const std::vector<FieldEdit>& edits, const Request& request) {
  for (const FieldEdit& edit : edits) {
    Remove(edit.name);
    Add(edit.name, edit.value.Expand(request));
  }
}

void ForwardedHead::Add(std::string name, std::string value) {
  CountHop();
  if (value.empty()) return;
  head_.fields.push_back({KeepLater(std::move(name)), KeepLater(std::move(value))});
}

absl::string_view ForwardedHead::KeepLater(std::string text) {
  return later_texts_.emplace_front(std::move(text));
}

// The fields that count hops stay, or a loop would have no end.
void ForwardedHead::Remove(absl::string_view name) {
  CountHop();
  Fields& fields = head_.fields;
  const auto named = [name](const Field& field) {
    return IsSameFieldName(field.name, name) && !IsHopField(field);
  };
  fields.erase(std::remove_if(fields.begin(), fields.end(), named), fields.end());
}

void ForwardedHead::CountHop() {
  if (!std::exchange(counted_hop_, true)) head_.fields.push_back(kHopField);
}

}  // namespace skiff::network::ingress
