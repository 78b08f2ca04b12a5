#include "cli/compose/long_forms.h"

#include <climits>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "cli/compose/member_index.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;

JsonValue* Below(JsonValue* parent, absl::string_view key) {
  return parent == nullptr ? nullptr : parent->Find(key);
}

// The items of a list, or nothing.
std::vector<JsonValue*> ItemsOf(JsonValue* list) {
  std::vector<JsonValue*> out;
  if (list == nullptr) return out;
  for (JsonValue& item : list->items()) out.push_back(&item);
  return out;
}

std::vector<JsonValue*> ValuesOf(JsonValue* mapping) {
  std::vector<JsonValue*> out;
  if (mapping == nullptr) return out;
  for (auto& entry : mapping->entries()) out.push_back(&entry.second);
  return out;
}

JsonValue& MappingAt(JsonValue* parent, absl::string_view key) {
  JsonValue& out = parent->Member(key);
  if (out.is_null()) out = JsonValue::Object();
  return out;
}

// Turns a list of "NAME=VALUE" or "NAME" into a mapping. `bare` is the value of the latter.
void ListToMapping(JsonValue* list, const JsonValue& bare = {}) {
  if (list == nullptr || !list->is_array()) return;
  JsonValue out = JsonValue::Object();
  MemberIndex members(&out);
  for (const JsonValue& item : list->items()) {
    if (!item.is_string()) return;
    const size_t equals = item.text().find('=');
    members[item.text().substr(0, equals)] =
        equals == std::string::npos ? bare : JsonValue::String(item.text().substr(equals + 1));
  }
  *list = std::move(out);
}

void TextToList(JsonValue* value) {
  if (value == nullptr || !value->is_string()) return;
  JsonValue item = std::exchange(*value, JsonValue::Array());
  value->items().push_back(std::move(item));
}

void TextToMapping(JsonValue* value, absl::string_view key) {
  if (value == nullptr || !value->is_string()) return;
  JsonValue text = std::exchange(*value, JsonValue::Object());
  value->Member(key) = std::move(text);
}

// {NAME: ADDRESS} and {NAME: [ADDRESS, ...]} become a list of "NAME=ADDRESS".
absl::Status HostsToList(JsonValue* hosts, Inputs* inputs) {
  if (hosts == nullptr || !hosts->is_object()) return absl::OkStatus();
  JsonValue out = JsonValue::Array();
  for (auto& [name, addresses] : hosts->entries()) {
    TextToList(&addresses);
    if (!addresses.is_array()) out.items().push_back(JsonValue::String(name));
    for (const JsonValue& address : addresses.items()) {
      SKIFF_RETURN_IF_ERROR(inputs->Count(0, name.size()));
      out.items().push_back(JsonValue::String(absl::StrCat(name, "=", address.text())));
    }
  }
  *hosts = std::move(out);
  return absl::OkStatus();
}

absl::StatusOr<JsonValue> LongVolume(const std::string& text, Inputs* inputs) {
  const std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits(':', 3));
  if (parts.size() > 3 || parts.front().empty() || parts.back().empty()) {
    return absl::InvalidArgumentError("expected [SOURCE:]TARGET[:MODE]");
  }
  const bool bind = parts.size() > 1 && parts[0].find_first_of("./~") == 0;
  const JsonValue yes = JsonValue::String("true");
  JsonValue out = JsonValue::Object();
  out.Member("type") = JsonValue::String(bind ? "bind" : "volume");
  if (parts.size() > 1) out.Member("source") = JsonValue::String(parts[0]);
  out.Member("target") = JsonValue::String(parts[parts.size() > 1 ? 1 : 0]);
  if (bind) MappingAt(&out, "bind").Member("create_host_path") = yes;
  if (parts.size() < 3) return out;
  for (const absl::string_view mode : absl::StrSplit(parts[2], ',', absl::SkipEmpty())) {
    SKIFF_RETURN_IF_ERROR(inputs->Count(0, sizeof(JsonValue)));
    if (mode == "ro" || mode == "rw") {
      out.Member("read_only") = JsonValue::String(mode == "ro" ? "true" : "false");
    } else if (mode == "nocopy") {
      MappingAt(&out, "volume").Member("nocopy") = yes;
    } else if (absl::EndsWith(mode, "private") || absl::EndsWith(mode, "shared") ||
               absl::EndsWith(mode, "slave")) {
      MappingAt(&out, "bind").Member("propagation") = JsonValue::String(mode);
    } else if (mode != "z" && mode != "Z" && mode != "cached" && mode != "delegated" &&
               mode != "consistent") {  // Containers have no SELinux label, and the rest is macOS.
      SKIFF_RETURN_IF_ERROR(inputs->Count(1, 0));
      JsonValue& unknown = out.Member(kUnknownModesKey);
      if (unknown.is_null()) unknown = JsonValue::Array();
      unknown.items().push_back(JsonValue::String(mode));
    }
  }
  return out;
}

class ShortFormExpander {
 public:
  ShortFormExpander(const std::filesystem::path& directory, const Variables& variables,
                    Inputs* inputs)
      : directory_(directory), variables_(variables), inputs_(inputs) {}

  absl::Status Expand(JsonValue* document) {
    if (JsonValue* services = document->Find("services")) {
      for (auto& [name, service] : services->entries()) {
        ExpandCollections(&service);
        SKIFF_RETURN_IF_ERROR(HostsToList(service.Find("extra_hosts"), inputs_));
        SKIFF_RETURN_IF_ERROR(ExpandVolumes(name, &service));
        SKIFF_RETURN_IF_ERROR(ResolveServicePaths(&service));
      }
    }
    for (const char* section : {"volumes", "networks", "secrets", "configs"}) {
      for (JsonValue* definition : ValuesOf(document->Find(section))) {
        ListToMapping(definition->Find("labels"));
        SKIFF_RETURN_IF_ERROR(Resolve(definition->Find("file")));
        ExpandExternal(definition);
        JsonValue* options = definition->Find("driver_opts");
        if (options != nullptr && absl::StrContains(options->TextOf("o"), "bind")) {
          SKIFF_RETURN_IF_ERROR(Resolve(options->Find("device")));
        }
      }
    }
    return absl::OkStatus();
  }

 private:
  static void ExpandCollections(JsonValue* service) {
    for (const char* key : {"environment", "labels", "annotations", "sysctls", "networks"}) {
      ListToMapping(service->Find(key));
    }
    JsonValue started = JsonValue::Object();
    started.Member("condition") = JsonValue::String("service_started");
    started.Member("required") = JsonValue::String("true");
    ListToMapping(service->Find("depends_on"), started);
    for (JsonValue* dependency : ValuesOf(service->Find("depends_on"))) {
      if (dependency->is_object() && dependency->Find("required") == nullptr) {
        dependency->Member("required") = JsonValue::String("true");
      }
    }
    TextToMapping(service->Find("build"), "context");
    TextToMapping(service->Find("extends"), "service");
    for (const char* key : {"args", "labels", "additional_contexts"}) {
      ListToMapping(Below(service->Find("build"), key));
    }
    ListToMapping(Below(service->Find("deploy"), "labels"));
    ListToMapping(service->Find("models"));
    for (const char* key : {"env_file", "label_file", "dns", "dns_search", "dns_opt", "tmpfs"}) {
      TextToList(service->Find(key));
    }
    for (JsonValue* file : ItemsOf(service->Find("env_file"))) TextToMapping(file, "path");
    for (const char* key : {"secrets", "configs"}) {
      for (JsonValue* use : ItemsOf(service->Find(key))) TextToMapping(use, "source");
    }
  }

  // `external: {name: NAME}` is an older form of `external: true` with `name: NAME`.
  static void ExpandExternal(JsonValue* definition) {
    JsonValue* external = definition->Find("external");
    if (external == nullptr || !external->is_object()) return;
    const std::string name = std::exchange(*external, JsonValue::String("true")).TextOf("name");
    if (!name.empty()) definition->Member("name") = JsonValue::String(name);
  }

  absl::Status ExpandVolumes(const std::string& name, JsonValue* service) {
    TextToList(service->Find("volumes"));
    const std::vector<JsonValue*> volumes = ItemsOf(service->Find("volumes"));
    for (size_t i = 0; i < volumes.size(); ++i) {
      if (volumes[i]->is_string()) {
        absl::StatusOr<JsonValue> expanded = LongVolume(volumes[i]->text(), inputs_);
        if (!expanded.ok()) {
          return Annotate(expanded.status(), absl::StrCat("services.", name, ".volumes[", i, "]"));
        }
        *volumes[i] = *std::move(expanded);
        SKIFF_RETURN_IF_ERROR(inputs_->Count(volumes[i]->entries().size(), 0));
      }
      if (volumes[i]->TextOf("type") == "bind") {
        SKIFF_RETURN_IF_ERROR(Resolve(volumes[i]->Find("source")));
      }
    }
    return absl::OkStatus();
  }

  absl::Status ResolveServicePaths(JsonValue* service) {
    std::vector<JsonValue*> paths = ItemsOf(service->Find("label_file"));
    for (JsonValue* file : ItemsOf(service->Find("env_file"))) paths.push_back(file->Find("path"));
    paths.push_back(Below(service->Find("extends"), "file"));
    JsonValue* context = Below(service->Find("build"), "context");
    if (context != nullptr && !absl::StrContains(context->text(), "://") &&
        !absl::StartsWith(context->text(), "git@")) {
      paths.push_back(context);
    }
    for (JsonValue* path : paths) SKIFF_RETURN_IF_ERROR(Resolve(path));
    return absl::OkStatus();
  }

  absl::Status Resolve(JsonValue* path) {
    if (path == nullptr || path->text().empty()) return absl::OkStatus();
    if (path->text().size() > PATH_MAX) {
      return absl::InvalidArgumentError(absl::StrCat("the path ", path->text().substr(0, 40),
                                                     "... has more than ", PATH_MAX, " bytes"));
    }
    *path = JsonValue::String(HostPath(directory_, variables_, path->text()));
    // Normalizing a path takes far longer than copying it.
    constexpr size_t kCostPerByte = 8;
    return inputs_->Count(0, kCostPerByte * path->text().size());
  }

  const std::filesystem::path& directory_;
  const Variables& variables_;
  Inputs* const inputs_;
};

absl::Status InheritValues(const Variables& variables, Inputs* inputs, JsonValue* mapping) {
  if (mapping == nullptr) return absl::OkStatus();
  for (auto& [name, value] : mapping->entries()) {
    const auto found = variables.find(name);
    if (!value.is_null() || found == variables.end()) continue;
    SKIFF_RETURN_IF_ERROR(inputs->Count(0, found->second.size()));
    value = JsonValue::String(found->second);
  }
  return absl::OkStatus();
}

}  // namespace

std::string CleanTarget(absl::string_view path) {
  if (!absl::StartsWith(path, "/") || path.size() > PATH_MAX) return std::string(path);
  std::string out;
  for (const absl::string_view part : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (part == ".." && !out.empty()) out.resize(out.rfind('/'));
    if (part != "." && part != "..") absl::StrAppend(&out, "/", part);
  }
  return out.empty() ? "/" : out;
}

std::string HostPath(const std::filesystem::path& directory, const Variables& variables,
                     const std::string& path) {
  const auto home = variables.find("HOME");
  const bool in_home = (path == "~" || absl::StartsWith(path, "~/")) && home != variables.end();
  const std::string out =
      (directory / (in_home ? home->second + path.substr(1) : path)).lexically_normal();
  return out == "/" ? out : std::string(absl::StripSuffix(out, "/"));
}

absl::Status ExpandShortForms(const std::filesystem::path& directory, const Variables& variables,
                              Inputs* inputs, JsonValue* document) {
  return ShortFormExpander(directory, variables, inputs).Expand(document);
}

absl::Status ApplyProjectDefaults(const std::filesystem::path& directory,
                                  const Variables& variables, Inputs* inputs, JsonValue* document) {
  for (JsonValue* service : ValuesOf(document->Find("services"))) {
    JsonValue* build = service->Find("build");
    if (build != nullptr && build->is_object() && build->TextOf("context").empty()) {
      build->Member("context") = JsonValue::String(directory.string());
    }
    SKIFF_RETURN_IF_ERROR(InheritValues(variables, inputs, Below(build, "args")));
    SKIFF_RETURN_IF_ERROR(InheritValues(variables, inputs, service->Find("environment")));
  }
  for (const char* section : {"secrets", "configs"}) {
    for (JsonValue* definition : ValuesOf(document->Find(section))) {
      const auto found = variables.find(definition->TextOf("environment"));
      if (!definition->is_object() || found == variables.end()) continue;
      SKIFF_RETURN_IF_ERROR(inputs->Count(0, found->second.size()));
      definition->Member(kInheritedContentKey) = JsonValue::String(found->second);
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::cli::compose
