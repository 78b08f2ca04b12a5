#include "node/device_config.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "api/pod_resources.h"
#include "api/validation/names.h"
#include "api/yaml_tree.h"
#include "base/read_file.h"
#include "base/status.h"
#include "runtime/linux/mounts.h"

namespace skiff::node {
namespace {

// A value of the devices file with its place, which every error names.
class DevicesField {
 public:
  DevicesField(const api::JsonValue* value, std::string place)
      : value_(value), place_(std::move(place)) {}

  bool present() const { return value_ != nullptr && !value_->is_null(); }
  bool is_string() const { return present() && value_->is_string(); }
  const std::string& place() const { return place_; }

  absl::Status Error(absl::string_view problem) const {
    return absl::InvalidArgumentError(
        absl::StrCat(place_.empty() ? "the document" : place_, " ", problem));
  }

  DevicesField Member(const std::string& name) const {
    return {present() ? value_->Find(name) : nullptr,
            place_.empty() ? name : absl::StrCat(place_, ".", name)};
  }

  // Returns the keys of a mapping, which may be absent.
  absl::StatusOr<std::vector<std::string>> Keys() const {
    std::vector<std::string> out;
    if (!present()) return out;
    if (!value_->is_object()) return Error("must be a mapping");
    for (const auto& entry : value_->entries()) out.push_back(entry.first);
    return out;
  }

  absl::Status CheckKeys(const std::vector<absl::string_view>& known) const {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, Keys());
    for (const std::string& key : keys) {
      if (std::find(known.begin(), known.end(), key) != known.end()) continue;
      return Error(absl::StrCat("has an unknown field \"", key, "\"; it takes ",
                                absl::StrJoin(known, ", ")));
    }
    return absl::OkStatus();
  }

  // Returns the items of a list, which may be absent.
  absl::StatusOr<std::vector<DevicesField>> Items() const {
    std::vector<DevicesField> out;
    if (!present()) return out;
    if (!value_->is_array()) return Error("must be a list");
    for (const api::JsonValue& item : value_->items()) {
      out.emplace_back(&item, absl::StrCat(place_, "[", out.size(), "]"));
    }
    return out;
  }

  absl::StatusOr<std::string> Text(const std::string& fallback = "") const {
    if (!present()) return fallback;
    if (!is_string() && value_->type() != api::JsonValue::Type::kNumber) {
      return Error("must be a string");
    }
    if (absl::StrContains(value_->text(), '\n') || absl::StrContains(value_->text(), '\0')) {
      return Error("must be one line of text");
    }
    return value_->text();
  }

  absl::StatusOr<std::string> Path(const std::string& fallback = "") const {
    SKIFF_ASSIGN_OR_RETURN(const std::string path, Text(fallback));
    if (!absl::StartsWith(path, "/")) return Error("must be an absolute path");
    return runtime::CleanMountPath(path);
  }

  absl::StatusOr<bool> Flag(bool fallback) const {
    if (!present()) return fallback;
    if (value_->type() != api::JsonValue::Type::kBool) return Error("must be true or false");
    return value_->boolean();
  }

 private:
  const api::JsonValue* value_;  // Null if the field is absent.
  std::string place_;
};

class DevicesParser {
 public:
  absl::StatusOr<DeviceConfig> Parse(const DevicesField& root) {
    SKIFF_RETURN_IF_ERROR(root.CheckKeys({"resources"}));
    const DevicesField resources = root.Member("resources");
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> names, resources.Keys());
    DeviceConfig out;
    for (const std::string& name : names) {
      if (api::IsNativeResource(name) || absl::StartsWith(name, "requests.") ||
          !api::CheckQualifiedName("requests." + name).empty()) {
        return resources.Error(absl::StrCat(
            "has \"", name, "\", which is not an extended resource name such as example.com/gpu"));
      }
      SKIFF_ASSIGN_OR_RETURN(out[name], Resource(resources.Member(name)));
    }
    return out;
  }

 private:
  using DeviceNumber = std::pair<bool, uint64_t>;  // Block devices have numbers of their own.
  struct Use {
    std::string place;
    bool shared = false;
  };

  absl::StatusOr<DeviceResource> Resource(const DevicesField& field) {
    SKIFF_RETURN_IF_ERROR(field.CheckKeys({"units", "sharedFiles", "mounts", "env", "idsEnv"}));
    DeviceResource out;
    SKIFF_ASSIGN_OR_RETURN(const auto units, field.Member("units").Items());
    if (units.empty()) return field.Member("units").Error("must list at least one unit");
    std::set<std::string> ids;
    for (const DevicesField& unit : units) {
      SKIFF_ASSIGN_OR_RETURN(out.units.emplace_back(), Unit(unit));
      if (!ids.insert(out.units.back().id).second) {
        return unit.Error(absl::StrCat("repeats the id \"", out.units.back().id, "\""));
      }
    }
    SKIFF_ASSIGN_OR_RETURN(out.shared_files, Files(field.Member("sharedFiles"), /*shared=*/true));
    SKIFF_ASSIGN_OR_RETURN(const auto mounts, field.Member("mounts").Items());
    for (const DevicesField& mount : mounts) {
      SKIFF_ASSIGN_OR_RETURN(out.mounts.emplace_back(), HostMount(mount));
    }
    const DevicesField env = field.Member("env");
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> variables, env.Keys());
    for (const std::string& name : variables) {
      if (name.empty() || absl::StrContains(name, '=')) {
        return env.Error(absl::StrCat("has \"", name, "\", which is not a variable name"));
      }
      SKIFF_ASSIGN_OR_RETURN(out.env[name], env.Member(name).Text());
    }
    SKIFF_ASSIGN_OR_RETURN(out.ids_env, field.Member("idsEnv").Text());
    if (absl::StrContains(out.ids_env, '=')) {
      return field.Member("idsEnv").Error("must be a variable name");
    }
    return out;
  }

  absl::StatusOr<DeviceUnit> Unit(const DevicesField& field) {
    SKIFF_RETURN_IF_ERROR(field.CheckKeys({"id", "files"}));
    DeviceUnit out;
    SKIFF_ASSIGN_OR_RETURN(out.files, Files(field.Member("files"), /*shared=*/false));
    if (out.files.empty()) return field.Member("files").Error("must list at least one device file");
    SKIFF_ASSIGN_OR_RETURN(out.id, field.Member("id").Text(out.files.front().container_path));
    return out;
  }

  absl::StatusOr<std::vector<DeviceFile>> Files(const DevicesField& field, bool shared) {
    SKIFF_ASSIGN_OR_RETURN(const auto items, field.Items());
    std::vector<DeviceFile> out;
    for (const DevicesField& item : items) {
      DeviceFile& file = out.emplace_back();
      if (item.is_string()) {
        SKIFF_ASSIGN_OR_RETURN(file.host_path, item.Path());
        file.container_path = file.host_path;
      } else {
        SKIFF_RETURN_IF_ERROR(item.CheckKeys({"hostPath", "containerPath"}));
        SKIFF_ASSIGN_OR_RETURN(file.host_path, item.Member("hostPath").Path());
        SKIFF_ASSIGN_OR_RETURN(file.container_path,
                               item.Member("containerPath").Path(file.host_path));
      }
      SKIFF_RETURN_IF_ERROR(Claim(item, file, shared));
    }
    return out;
  }

  // Compares device numbers, because several paths can lead to one device.
  absl::Status Claim(const DevicesField& field, const DeviceFile& file, bool shared) {
    const absl::StatusOr<runtime::Device> device = InspectDevice(file);
    if (!device.ok()) return Annotate(device.status(), field.place());
    if (!absl::StartsWith(file.container_path, "/dev/")) {
      return field.Error("needs a containerPath below /dev");
    }
    const DeviceNumber number(S_ISBLK(device->mode), device->number);
    const auto [use, first] = uses_.emplace(number, Use{field.place(), shared});
    if (!first && !(shared && use->second.shared)) {
      return field.Error(absl::StrCat("is the same device as ", use->second.place,
                                      "; list it in one unit, or only under sharedFiles"));
    }
    if (container_paths_.emplace(file.container_path, number).first->second != number) {
      return field.Error(absl::StrCat("has the containerPath of another device, ",
                                      file.container_path, "; give each device its own"));
    }
    return absl::OkStatus();
  }

  static absl::StatusOr<runtime::Mount> HostMount(const DevicesField& field) {
    SKIFF_RETURN_IF_ERROR(field.CheckKeys({"hostPath", "containerPath", "readOnly"}));
    runtime::Mount out;
    SKIFF_ASSIGN_OR_RETURN(out.source, field.Member("hostPath").Path());
    SKIFF_ASSIGN_OR_RETURN(out.target, field.Member("containerPath").Path(out.source));
    SKIFF_ASSIGN_OR_RETURN(out.read_only, field.Member("readOnly").Flag(true));
    out.optional = true;  // A process pod cannot get new mount points.
    if (access(out.source.c_str(), F_OK) == 0) return out;
    return field.Error(absl::StrCat("names ", out.source, ", which this host does not have"));
  }

  std::map<DeviceNumber, Use> uses_;
  std::map<std::string, DeviceNumber> container_paths_;
};

// Every name and value but readOnly is text, so YAML must not turn 010 into 8, or ON into true.
absl::Status CheckReadAsWritten(const api::YamlNode& node, bool is_key,
                                std::set<const api::YamlNode*>* seen) {
  using Type = api::YamlScalar::Type;
  const Type type = node.scalar.type;
  if (type == Type::kInteger || type == Type::kFloat || (is_key && type == Type::kBool)) {
    const std::string read = is_key ? api::YamlKeyText(node.scalar) : node.scalar.text;
    if (read == node.spelling) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat("line ", node.line + 1, ": YAML reads ",
                                                   node.spelling, " as ", read, "; write \"",
                                                   node.spelling, "\" in quotes"));
  }
  if (!seen->insert(&node).second) return absl::OkStatus();  // An alias.
  const bool has_keys = node.type == api::YamlNode::Type::kMapping;
  for (size_t i = 0; i < node.children.size(); ++i) {
    SKIFF_RETURN_IF_ERROR(CheckReadAsWritten(*node.children[i], has_keys && i % 2 == 0, seen));
  }
  return absl::OkStatus();
}

absl::Status CheckReadAsWritten(const std::string& yaml) {
  absl::Status result;
  const auto check = [&result](const api::YamlNode& root, size_t /*nodes*/) {
    std::set<const api::YamlNode*> seen;
    result.Update(CheckReadAsWritten(root, /*is_key=*/false, &seen));
    return absl::OkStatus();
  };
  // The text has been read already. Only JSON can fail here, and its numbers keep their text.
  api::ParseYamlStream(
      yaml, {}, [] {}, check)
      .IgnoreError();
  return result;
}

absl::StatusOr<DeviceConfig> ParseDevicesFile(const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const std::string yaml, ReadFileContents(path));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> documents, api::YamlToJson(yaml));
  if (documents.empty()) return DeviceConfig();
  if (documents.size() > 1) return absl::InvalidArgumentError("it must hold one YAML document");
  SKIFF_RETURN_IF_ERROR(CheckReadAsWritten(yaml));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue root, api::JsonValue::Parse(documents[0]));
  return DevicesParser().Parse({&root, ""});
}

}  // namespace

absl::StatusOr<DeviceConfig> ReadDevicesFile(const std::string& path) {
  if (path.empty()) return DeviceConfig();
  auto config = ParseDevicesFile(path);
  if (!config.ok()) return Annotate(config.status(), "devices file " + path);
  return config;
}

absl::StatusOr<runtime::Device> InspectDevice(const DeviceFile& file) {
  struct stat info {};
  if (stat(file.host_path.c_str(), &info) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("device ", file.host_path, ": ", strerror(errno),
                     "; attach it and load its driver, or take it out of the devices file"));
  }
  if (!S_ISCHR(info.st_mode) && !S_ISBLK(info.st_mode)) {
    return absl::InvalidArgumentError(absl::StrCat(
        file.host_path, " is not a character or block device; list other files under mounts"));
  }
  return runtime::Device{file.container_path, info.st_mode, info.st_rdev, info.st_uid, info.st_gid};
}

}  // namespace skiff::node
