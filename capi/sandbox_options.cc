#include "capi/sandbox_options.h"

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "sdk/egress/egress_options.h"

namespace skiff::capi {
namespace {

// Each of these returns whether the value has the right type.
bool ReadOptionValue(const api::JsonValue& value, std::string* out) {
  *out = value.text();
  return value.is_string() || value.type() == api::JsonValue::Type::kNumber;
}

bool ReadOptionValue(const api::JsonValue& value, bool* out) {
  *out = value.boolean();
  return value.type() == api::JsonValue::Type::kBool;
}

bool ReadOptionValue(const api::JsonValue& value, IdleAction* out) {
  *out = value.text() == "stop" ? IdleAction::kStop : IdleAction::kPause;
  return value.text() == "stop" || value.text() == "pause";
}

template <typename Integer>
bool ReadOptionValue(const api::JsonValue& value, Integer* out) {
  int64_t number = 0;
  if (value.type() != api::JsonValue::Type::kNumber || !absl::SimpleAtoi(value.text(), &number)) {
    return false;
  }
  *out = static_cast<Integer>(number);
  return number >= 0 && static_cast<int64_t>(*out) == number;
}

bool ReadOptionValue(const api::JsonValue& value, absl::Duration* out) {
  int64_t millis = 0;
  if (value.is_string() || !absl::SimpleAtoi(value.text(), &millis)) return false;
  *out = Limit(millis);
  return true;
}

bool ReadOptionValue(const api::JsonValue& value, std::map<std::string, std::string>* out) {
  for (const auto& [name, text] : value.entries()) {
    if (!text.is_string()) return false;
    (*out)[name] = text.text();
  }
  return value.is_object();
}

bool ReadOptionValue(const api::JsonValue& value, std::vector<std::string>* out) {
  for (const api::JsonValue& item : value.items()) {
    if (!item.is_string()) return false;
    out->push_back(item.text());
  }
  return value.is_array();
}

bool ReadOptionValue(const api::JsonValue& value, std::map<std::string, Upload>* out) {
  for (const auto& [path, json] : value.entries()) {
    Upload& upload = (*out)[path];
    const auto read = [&json = json](const char* key, auto* field) {
      const api::JsonValue* member = json.Find(key);
      return member != nullptr && ReadOptionValue(*member, field);
    };
    if (!read("name", &upload.name) || !read("namespace", &upload.name_space) ||
        !read("digest", &upload.digest) || !read("size", &upload.size) ||
        !read("isDirectory", &upload.is_directory)) {
      return false;
    }
  }
  return value.is_object();
}

absl::Status ForEachOption(
    const char* json, absl::FunctionRef<bool(const std::string&, const api::JsonValue&)> read) {
  SKIFF_RETURN_IF_ERROR(Check({OptionalText("options", json)}));
  if (json == nullptr || *json == '\0') return absl::OkStatus();
  const auto options = api::JsonValue::Parse(json);
  if (!options.ok()) return Annotate(options.status(), "the argument `options`");
  if (!options->is_object()) {
    return absl::InvalidArgumentError("the argument `options` must be a JSON object");
  }
  for (const auto& [key, value] : options->entries()) {
    if (value.is_null() || read(key, value)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the option \"", key, "\" is unknown, or its value has the wrong type or is out of range"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<SandboxOptions> ReadSandboxOptions(const char* image, const char* json,
                                                  bool has_namespace) {
  SKIFF_RETURN_IF_ERROR(Check({Text("image", image)}));
  SandboxOptions out;
  out.image = image;
  std::optional<api::JsonValue> network;
  const auto read = [&](const std::string& key, const api::JsonValue& value) {
    if (key == "namespace") return has_namespace && ReadOptionValue(value, &out.name_space);
    if (key == "name") return ReadOptionValue(value, &out.name);
    if (key == "env") return ReadOptionValue(value, &out.env);
    if (key == "labels") return ReadOptionValue(value, &out.labels);
    if (key == "workingDir") return ReadOptionValue(value, &out.working_dir);
    if (key == "user") return ReadOptionValue(value, &out.user);
    if (key == "cpu") return ReadOptionValue(value, &out.cpu);
    if (key == "memory") return ReadOptionValue(value, &out.memory);
    if (key == "disk") return ReadOptionValue(value, &out.disk);
    if (key == "pids") return ReadOptionValue(value, &out.pids);
    if (key == "network") return !network.emplace(value).is_null();
    if (key == "volumes") return ReadOptionValue(value, &out.volumes);
    if (key == "secrets") return ReadOptionValue(value, &out.secrets);
    if (key == "pullSecrets") return ReadOptionValue(value, &out.pull_secrets);
    if (key == "gpus") return ReadOptionValue(value, &out.gpus);
    if (key == "gpuResource") return ReadOptionValue(value, &out.gpu_resource);
    if (key == "userNamespace") return ReadOptionValue(value, &out.user_namespace);
    if (key == "strict") return ReadOptionValue(value, &out.strict);
    if (key == "lifetimeMs") return ReadOptionValue(value, &out.lifetime);
    if (key == "startTimeoutMs") return ReadOptionValue(value, &out.start_timeout);
    if (key == "idleTimeoutMs") return ReadOptionValue(value, &out.idle_timeout);
    if (key == "idleAction") return ReadOptionValue(value, &out.idle_action);
    if (key == "files") return ReadOptionValue(value, &out.files);
    if (key != "podPatch") return false;
    out.pod_patch = value.ToString();
    return value.is_object();
  };
  SKIFF_RETURN_IF_ERROR(ForEachOption(json, read));
  if (network) {
    SKIFF_ASSIGN_OR_RETURN(out.egress, sdk::ParseEgress(*network));
  }
  return out;
}

absl::StatusOr<SessionOptions> ReadSessionOptions(const char* language, const char* json) {
  SKIFF_RETURN_IF_ERROR(Check({Text("language", language)}));
  SessionOptions out;
  if (std::strcmp(language, "shell") == 0) {
    out.language = SessionOptions::Language::kShell;
  } else if (std::strcmp(language, "python") != 0) {
    return absl::InvalidArgumentError(R"(the argument `language` must be "python" or "shell")");
  }
  const auto read = [&out](const std::string& key, const api::JsonValue& value) {
    if (key == "name") return ReadOptionValue(value, &out.name);
    if (key == "program") return ReadOptionValue(value, &out.program);
    if (key == "env") return ReadOptionValue(value, &out.env);
    if (key == "workingDir") return ReadOptionValue(value, &out.working_dir);
    return key == "user" && ReadOptionValue(value, &out.user);
  };
  SKIFF_RETURN_IF_ERROR(ForEachOption(json, read));
  return out;
}

absl::StatusOr<CellOptions> ReadCellOptions(const char* json) {
  CellOptions out;
  const auto read = [&out](const std::string& key, const api::JsonValue& value) {
    if (key == "timeoutMs") return ReadOptionValue(value, &out.timeout);
    return key == "maxOutputBytes" && ReadOptionValue(value, &out.max_output_bytes);
  };
  SKIFF_RETURN_IF_ERROR(ForEachOption(json, read));
  return out;
}

absl::StatusOr<CommandOptions> ReadCommandOptions(const char* const* command, const char* json) {
  SKIFF_RETURN_IF_ERROR(Check({Pointer("command", command)}));
  CommandOptions out;
  for (; *command != nullptr; ++command) out.command.emplace_back(*command);
  const auto read = [&out](const std::string& key, const api::JsonValue& value) {
    if (key == "env") return ReadOptionValue(value, &out.env);
    if (key == "workingDir") return ReadOptionValue(value, &out.working_dir);
    if (key == "user") return ReadOptionValue(value, &out.user);
    if (key == "timeoutMs") return ReadOptionValue(value, &out.timeout);
    if (key == "openInput") return ReadOptionValue(value, &out.open_input);
    if (key == "background") return ReadOptionValue(value, &out.background);
    if (key == "maxOutputBytes") return ReadOptionValue(value, &out.max_output_bytes);
    if (key != "terminal" || value.items().size() != 2) return false;
    TerminalSize& size = out.terminal.emplace();
    return ReadOptionValue(value.items()[0], &size.columns) &&
           ReadOptionValue(value.items()[1], &size.rows);
  };
  SKIFF_RETURN_IF_ERROR(ForEachOption(json, read));
  return out;
}

absl::StatusOr<ServeOptions> ReadServeOptions(const char* json) {
  ServeOptions out;
  const auto read = [&out](const std::string& key, const api::JsonValue& value) {
    if (key == "name") return ReadOptionValue(value, &out.name);
    if (key == "command") return ReadOptionValue(value, &out.command);
    if (key == "idleMs") return ReadOptionValue(value, &out.idle);
    if (key == "replicas") return ReadOptionValue(value, &out.replicas);
    if (key == "env") return ReadOptionValue(value, &out.env);
    if (key == "labels") return ReadOptionValue(value, &out.labels);
    if (key == "cpu") return ReadOptionValue(value, &out.cpu);
    if (key == "memory") return ReadOptionValue(value, &out.memory);
    if (key == "volumes") return ReadOptionValue(value, &out.volumes);
    if (key == "secrets") return ReadOptionValue(value, &out.secrets);
    if (key == "pullSecrets") return ReadOptionValue(value, &out.pull_secrets);
    return key == "startTimeoutMs" && ReadOptionValue(value, &out.start_timeout);
  };
  SKIFF_RETURN_IF_ERROR(ForEachOption(json, read));
  return out;
}

absl::StatusOr<FileOptions> ReadFileOptions(const char* json) {
  FileOptions out;
  const auto read = [&out](const std::string& key, const api::JsonValue& value) {
    if (key == "user") return ReadOptionValue(value, &out.user);
    if (key == "mode") return ReadOptionValue(value, &out.mode.emplace());
    return key == "maxBytes" && ReadOptionValue(value, &out.max_bytes);
  };
  SKIFF_RETURN_IF_ERROR(ForEachOption(json, read));
  return out;
}

}  // namespace skiff::capi
