#include "client/remote/worker_protocol.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "base/status.h"

namespace skiff::client {
namespace {

using api::JsonValue;

// Parses an object in which each of `required` is a string or a number.
absl::StatusOr<JsonValue> ParseWorkerMessage(absl::string_view json,
                                             std::initializer_list<const char*> required) {
  SKIFF_ASSIGN_OR_RETURN(JsonValue message, JsonValue::Parse(json));
  for (const char* name : required) {
    if (!message.is_object() || message.TextOf(name).empty()) {
      return absl::InvalidArgumentError(absl::StrCat("the message lacks \"", name, "\""));
    }
  }
  return message;
}

int64_t IntegerMember(const JsonValue& message, absl::string_view name) {
  int64_t value = 0;
  return absl::SimpleAtoi(message.TextOf(name), &value) ? value : 0;
}

JsonValue ObjectOfStrings(const std::map<std::string, std::string>& values) {
  JsonValue out = JsonValue::Object();
  for (const auto& [key, value] : values) out.Member(key) = JsonValue::String(value);
  return out;
}

std::map<std::string, std::string> StringsMember(const JsonValue& message, absl::string_view name) {
  std::map<std::string, std::string> out;
  if (const JsonValue* values = message.Find(name)) {
    for (const auto& [key, value] : values->entries()) out[key] = value.text();
  }
  return out;
}

}  // namespace

std::string ToJson(const EnrollRequest& request) {
  JsonValue out = JsonValue::Object();
  out.Member("name") = JsonValue::String(request.name);
  out.Member("address") = JsonValue::String(request.address);
  out.Member("publicKey") = JsonValue::String(request.public_key_pem);
  out.Member("now") = JsonValue::Number(absl::ToUnixSeconds(request.now));
  out.Member("lifetimeSeconds") = JsonValue::Number(absl::ToInt64Seconds(request.lifetime));
  out.Member("labels") = ObjectOfStrings(request.labels);
  return out.ToString();
}

std::string ToJson(const Enrollment& enrollment) {
  JsonValue out = JsonValue::Object();
  out.Member("clientCertificate") = JsonValue::String(enrollment.client_certificate_pem);
  out.Member("servingCertificate") = JsonValue::String(enrollment.serving_certificate_pem);
  out.Member("kubeletCa") = JsonValue::String(enrollment.kubelet_ca_pem);
  out.Member("issued") = JsonValue::Number(absl::ToUnixSeconds(enrollment.issued));
  out.Member("expires") = JsonValue::Number(absl::ToUnixSeconds(enrollment.expires));
  out.Member("settings") = ObjectOfStrings(enrollment.settings);
  return out.ToString();
}

std::string ToJson(const ServerList& servers) {
  JsonValue out = JsonValue::Object();
  out.Member("instance") = JsonValue::String(servers.instance);
  out.Member("origin") = JsonValue::String(servers.origin);
  out.Member("soleServer") = JsonValue::Bool(servers.sole_server);
  JsonValue& addresses = out.Member("addresses") = JsonValue::Array();
  for (const std::string& address : servers.addresses) {
    addresses.items().push_back(JsonValue::String(address));
  }
  return out.ToString();
}

absl::StatusOr<EnrollRequest> ParseEnrollRequest(absl::string_view json) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue message,
                         ParseWorkerMessage(json, {"name", "address", "publicKey", "now"}));
  EnrollRequest out;
  out.name = message.TextOf("name");
  out.address = message.TextOf("address");
  out.public_key_pem = message.TextOf("publicKey");
  out.now = absl::FromUnixSeconds(IntegerMember(message, "now"));
  out.lifetime = absl::Seconds(IntegerMember(message, "lifetimeSeconds"));
  out.labels = StringsMember(message, "labels");
  return out;
}

absl::StatusOr<Enrollment> ParseEnrollment(absl::string_view json) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue message,
                         ParseWorkerMessage(json, {"clientCertificate", "servingCertificate",
                                                   "kubeletCa", "issued", "expires"}));
  return Enrollment{message.TextOf("clientCertificate"),
                    message.TextOf("servingCertificate"),
                    message.TextOf("kubeletCa"),
                    absl::FromUnixSeconds(IntegerMember(message, "issued")),
                    absl::FromUnixSeconds(IntegerMember(message, "expires")),
                    StringsMember(message, "settings")};
}

absl::StatusOr<ServerList> ParseServerList(absl::string_view json) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue message, ParseWorkerMessage(json, {"instance"}));
  ServerList out;
  out.instance = message.TextOf("instance");
  out.origin = message.TextOf("origin");
  if (const JsonValue* sole = message.Find("soleServer")) out.sole_server = sole->boolean();
  if (const JsonValue* addresses = message.Find("addresses")) {
    for (const JsonValue& address : addresses->items()) out.addresses.push_back(address.text());
  }
  return out;
}

std::string JoinHostPort(absl::string_view host, int port) {
  return absl::StrContains(host, ':') ? absl::StrCat("[", host, "]:", port)
                                      : absl::StrCat(host, ":", port);
}

std::string HostOfAddress(absl::string_view address) {
  absl::string_view host = address.substr(0, address.rfind(':'));
  if (absl::ConsumePrefix(&host, "[")) absl::ConsumeSuffix(&host, "]");
  return std::string(host);
}

}  // namespace skiff::client
