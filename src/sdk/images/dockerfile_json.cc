#include "sdk/images/dockerfile_json.h"

#include <map>
#include <string>
#include <variant>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "sdk/images/image_config.h"

namespace skiff::sdk {
namespace {

using DockerfileMap = std::map<std::string, std::string>;
using DockerfileLogins = std::map<std::string, Dockerfile::Login>;

struct DockerfileMember {
  absl::string_view name;
  std::variant<std::string Dockerfile::*, bool Dockerfile::*, int64_t Dockerfile::*,
               std::vector<std::string> Dockerfile::*, DockerfileMap Dockerfile::*,
               DockerfileLogins Dockerfile::*>
      field;
};
constexpr DockerfileMember kDockerfileMembers[] = {{"context", &Dockerfile::context},
                                                   {"path", &Dockerfile::path},
                                                   {"text", &Dockerfile::text},
                                                   {"target", &Dockerfile::target},
                                                   {"args", &Dockerfile::args},
                                                   {"labels", &Dockerfile::labels},
                                                   {"secrets", &Dockerfile::secrets},
                                                   {"tags", &Dockerfile::tags},
                                                   {"noCache", &Dockerfile::no_cache},
                                                   {"pull", &Dockerfile::pull},
                                                   {"logins", &Dockerfile::logins},
                                                   {"network", &Dockerfile::network},
                                                   {"hosts", &Dockerfile::hosts},
                                                   {"podLabels", &Dockerfile::pod_labels},
                                                   {"memoryBytes", &Dockerfile::memory_bytes},
                                                   {"shmBytes", &Dockerfile::shm_bytes}};

// Each Read returns whether the value has the right type.
struct DockerfileCodec {
  using Json = api::JsonValue;

  static bool Read(const Json& json, std::string* out) {
    *out = json.text();
    return json.is_string();
  }
  static bool Read(const Json& json, bool* out) {
    *out = json.boolean();
    return json.type() == Json::Type::kBool;
  }
  static bool Read(const Json& json, int64_t* out) {
    return json.type() == Json::Type::kNumber && absl::SimpleAtoi(json.text(), out);
  }
  static bool Read(const Json& json, std::vector<std::string>* out) {
    for (const Json& item : json.items()) {
      if (!Read(item, &out->emplace_back())) return false;
    }
    return json.is_array();
  }
  static bool Read(const Json& json, Dockerfile::Login* out) {
    DockerfileMap members;
    if (!Read(json, &members)) return false;
    *out = {members["username"], members["password"], members["identityToken"]};
    return members.size() == 3;
  }
  template <typename T>
  static bool Read(const Json& json, std::map<std::string, T>* out) {
    for (const auto& [name, value] : json.entries()) {
      if (!Read(value, &(*out)[name])) return false;
    }
    return json.is_object();
  }

  static Json Write(const std::string& value) { return Json::String(value); }
  static Json Write(bool value) { return Json::Bool(value); }
  static Json Write(int64_t value) { return Json::Number(value); }
  static Json Write(const std::vector<std::string>& values) {
    Json out = Json::Array();
    for (const std::string& value : values) out.items().push_back(Write(value));
    return out;
  }
  static Json Write(const Dockerfile::Login& login) {
    return Write(DockerfileMap{{"username", login.username},
                               {"password", login.password},
                               {"identityToken", login.identity_token}});
  }
  template <typename T>
  static Json Write(const std::map<std::string, T>& values) {
    Json out = Json::Object();
    for (const auto& [name, value] : values) out.Member(name) = Write(value);
    return out;
  }
};

}  // namespace

absl::StatusOr<Dockerfile> ParseDockerfileJson(const api::JsonValue& json) {
  Dockerfile out;
  for (const api::JsonValue::Entry& entry : json.entries()) {
    const auto read = [&](auto field) {
      return DockerfileCodec::Read(entry.second, &(out.*field));
    };
    bool known = false;
    for (const DockerfileMember& member : kDockerfileMembers) {
      if (member.name == entry.first) known = std::visit(read, member.field);
    }
    if (known) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the member \"", entry.first, "\" of dockerfile is unknown or has the wrong type"));
  }
  for (auto& [id, value] : out.secrets) {
    if (absl::Base64Unescape(std::string(value), &value)) continue;
    return absl::InvalidArgumentError(absl::StrCat("the secret ", id, " is not in base64"));
  }
  return out;
}

api::JsonValue EncodeDockerfileJson(const Dockerfile& dockerfile) {
  Dockerfile encoded = dockerfile;
  for (auto& [id, value] : encoded.secrets) value = absl::Base64Escape(value);
  api::JsonValue json = api::JsonValue::Object();
  for (const DockerfileMember& member : kDockerfileMembers) {
    json.Member(member.name) = std::visit(
        [&](auto field) { return DockerfileCodec::Write(encoded.*field); }, member.field);
  }
  return json;
}

absl::Status CheckDockerfileSettings(const Dockerfile& dockerfile) {
  if (dockerfile.context.empty() || absl::StrContains(dockerfile.context + dockerfile.path, '\0')) {
    return absl::InvalidArgumentError("the build context is empty, or a path has a zero byte");
  }
  if (!dockerfile.network.empty() && dockerfile.network != "none" && dockerfile.network != "host") {
    return absl::InvalidArgumentError(
        absl::StrCat("the network of a build is none, host or empty, not ", dockerfile.network));
  }
  if (dockerfile.memory_bytes < 0 || dockerfile.shm_bytes < 0) {
    return absl::InvalidArgumentError("the memory limit or the size of /dev/shm is negative");
  }
  for (const auto& [name, value] : dockerfile.args) {
    if (!name.empty() && !absl::StrContains(name + value, '\0')) continue;
    return absl::InvalidArgumentError("a build argument has no name, or has a zero byte");
  }
  for (const std::string& tag : dockerfile.tags) {
    SKIFF_RETURN_IF_ERROR(CheckNewImageName(tag).status());
  }
  return absl::OkStatus();
}

}  // namespace skiff::sdk
