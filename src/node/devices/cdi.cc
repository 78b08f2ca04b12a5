#include "node/devices/cdi.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <deque>
#include <map>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "config/document.h"
#include "config/field.h"
#include "node/devices/host_files.h"
#include "runtime/linux/mounts.h"

namespace skiff::node {
namespace {

// A device in a later directory overrides one in an earlier directory.
constexpr const char* kCdiDirectories[] = {"/etc/cdi", "/var/run/cdi"};

struct CdiSpecFile {
  std::string directory;
  std::string path;
  api::JsonValue document;
};

struct CdiDevice {
  const CdiSpecFile* file;
  config::Field edits;
  std::string conflict = "";  // Another file of the same directory that has the device.
};

// The specifications on disk. A malformed file hides no device of another.
class CdiIndex {
 public:
  CdiIndex() {
    for (const std::string directory : kCdiDirectories) {
      absl::Status listed;
      std::vector<std::string> names = ListDirectory(directory, &listed);
      if (!listed.ok()) absl::StrAppend(&problems_, "; ", listed.message());
      absl::c_sort(names);
      for (const std::string& name : names) {
        if (!absl::EndsWith(name, ".json") && !absl::EndsWith(name, ".yaml")) continue;
        const std::string path = absl::StrCat(directory, "/", name);
        const absl::Status read = Read(directory, path);
        if (!read.ok()) absl::StrAppend(&problems_, "; ", path, " is ignored: ", read.message());
      }
    }
  }

  absl::StatusOr<const CdiDevice*> Find(const std::string& name) const {
    const auto found = devices_.find(name);
    if (found == devices_.end()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "no specification in /etc/cdi or /var/run/cdi has the CDI device ", name, problems_));
    }
    if (found->second.conflict.empty()) return &found->second;
    return absl::InvalidArgumentError(absl::StrCat("the CDI device ", name, " is in both ",
                                                   found->second.file->path, " and ",
                                                   found->second.conflict, "; remove one"));
  }

 private:
  absl::Status Read(const std::string& directory, const std::string& path) {
    constexpr config::DocumentRules kRules = {.count_error = "it must hold one document",
                                              .may_be_empty = false,
                                              .read_as_written = false};
    SKIFF_ASSIGN_OR_RETURN(api::JsonValue document, config::ReadDocument(path, kRules));
    const CdiSpecFile& file =
        files_.emplace_back(CdiSpecFile{directory, path, std::move(document)});
    const config::Field root(&file.document, "");
    SKIFF_RETURN_IF_ERROR(
        root.CheckKeys({"cdiVersion", "kind", "annotations", "devices", "containerEdits"}));
    SKIFF_ASSIGN_OR_RETURN(const std::string version, root.Member("cdiVersion").Text());
    if (!absl::StartsWith(version, "0.") && !absl::StartsWith(version, "1.")) {
      return root.Member("cdiVersion").Error("must be a version 0.x or 1.x");
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string kind, root.Member("kind").Text());
    if (!absl::StrContains(kind, '/')) return root.Member("kind").Error("must be VENDOR/CLASS");
    SKIFF_ASSIGN_OR_RETURN(const std::vector<config::Field> devices,
                           root.Member("devices").Items());
    std::vector<std::pair<std::string, CdiDevice>> found;
    for (const config::Field& device : devices) {
      SKIFF_RETURN_IF_ERROR(device.CheckKeys({"name", "annotations", "containerEdits"}));
      SKIFF_ASSIGN_OR_RETURN(const std::string name, device.Member("name").Text());
      found.emplace_back(absl::StrCat(kind, "=", name),
                         CdiDevice{&file, device.Member("containerEdits")});
    }
    for (const auto& [name, device] : found) {
      const auto [entry, added] = devices_.emplace(name, device);
      if (added) continue;
      if (entry->second.file->directory != directory) {
        entry->second = device;
      } else {
        entry->second.conflict = path;
      }
    }
    return absl::OkStatus();
  }

  std::deque<CdiSpecFile> files_;
  std::map<std::string, CdiDevice> devices_;
  std::string problems_;
};

absl::StatusOr<uint32_t> CdiNumber(const config::Field& field, uint32_t fallback) {
  if (!field.present()) return fallback;
  uint32_t number = 0;
  if (absl::SimpleAtoi(field.value().text(), &number)) return number;
  return field.Error("must be a number from 0 to 4294967295");
}

absl::StatusOr<std::vector<std::string>> CdiStrings(const config::Field& list) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<config::Field> items, list.Items());
  std::vector<std::string> out;
  for (const config::Field& item : items) {
    // Unlike Text(), this allows several lines.
    if (item.is_string() && !absl::StrContains(item.value().text(), '\0')) {
      out.push_back(item.value().text());
    } else {
      SKIFF_ASSIGN_OR_RETURN(out.emplace_back(), item.Text());
    }
  }
  return out;
}

absl::Status ApplyCdiEnv(const config::Field& list, runtime::ContainerSpec* spec) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> variables, CdiStrings(list));
  for (const std::string& text : variables) {
    const std::pair<std::string, std::string> variable =
        absl::StrSplit(text, absl::MaxSplits('=', 1));
    if (variable.first.empty() || variable.first == text) {
      return list.Error(absl::StrCat("has \"", text, "\", which is not NAME=VALUE"));
    }
    std::erase_if(spec->env, [&](const auto& other) { return other.first == variable.first; });
    spec->env.push_back(variable);
  }
  return absl::OkStatus();
}

absl::Status ApplyCdiDeviceNode(const config::Field& node, runtime::ContainerSpec* spec) {
  SKIFF_RETURN_IF_ERROR(node.CheckKeys(
      {"path", "hostPath", "type", "major", "minor", "fileMode", "permissions", "uid", "gid"}));
  SKIFF_ASSIGN_OR_RETURN(const std::string path, node.Member("path").Path());
  SKIFF_ASSIGN_OR_RETURN(const std::string host_path, node.Member("hostPath").Path(path));
  SKIFF_ASSIGN_OR_RETURN(const std::string type, node.Member("type").Text());
  SKIFF_ASSIGN_OR_RETURN(const uint32_t major_number, CdiNumber(node.Member("major"), 0));
  SKIFF_ASSIGN_OR_RETURN(const uint32_t minor_number, CdiNumber(node.Member("minor"), 0));
  const std::map<std::string, uint32_t> types = {
      {"b", S_IFBLK}, {"c", S_IFCHR}, {"u", S_IFCHR}, {"p", S_IFIFO}};
  if (!type.empty() && !types.contains(type)) {
    return node.Member("type").Error("must be b, c, u or p");
  }
  // The host's node supplies what the specification leaves out.
  const absl::StatusOr<runtime::Device> on_host = ReadHostDeviceNode(host_path);
  if (!on_host.ok() && type != "p" && (type.empty() || major_number == 0)) return on_host.status();
  runtime::Device device = on_host.value_or(runtime::Device{"", 0666, 0, 0, 0, host_path});
  if (major_number != 0) device.number = makedev(major_number, minor_number);
  SKIFF_ASSIGN_OR_RETURN(const uint32_t mode, CdiNumber(node.Member("fileMode"), device.mode));
  device.mode = (type.empty() ? device.mode & S_IFMT : types.at(type)) | (mode & 0777);
  // As with other runtimes, the node belongs to the container's user unless that is root.
  if (spec->uid.value_or(0) > 0) device.uid = static_cast<uint32_t>(*spec->uid);
  if (spec->gid.value_or(0) > 0) device.gid = static_cast<uint32_t>(*spec->gid);
  SKIFF_ASSIGN_OR_RETURN(device.uid, CdiNumber(node.Member("uid"), device.uid));
  SKIFF_ASSIGN_OR_RETURN(device.gid, CdiNumber(node.Member("gid"), device.gid));
  SKIFF_ASSIGN_OR_RETURN(const std::string permissions, node.Member("permissions").Text());
  return AddDeviceNode(std::move(device), path, permissions, spec);
}

absl::Status ApplyCdiMount(const config::Field& field, runtime::ContainerSpec* spec) {
  SKIFF_RETURN_IF_ERROR(field.CheckKeys({"hostPath", "containerPath", "options", "type"}));
  runtime::Mount mount;
  SKIFF_ASSIGN_OR_RETURN(mount.target, field.Member("containerPath").Path());
  SKIFF_ASSIGN_OR_RETURN(const std::string type, field.Member("type").Text());
  SKIFF_ASSIGN_OR_RETURN(const auto options, CdiStrings(field.Member("options")));
  bool binds = type.empty() || type == "bind" || type == "none";
  for (const std::string& option : options) {
    if (option == "ro" || option == "rro" || option == "rw") mount.read_only = option != "rw";
    if (option == "slave" || option == "rslave") mount.propagate_from_host = true;
    if (option == "bind" || option == "rbind") binds = true;
  }
  if (binds) {
    SKIFF_ASSIGN_OR_RETURN(mount.source, field.Member("hostPath").Path());
    SKIFF_RETURN_IF_ERROR(CheckMountSource(mount.source));
  } else if (type != "tmpfs") {
    return field.Member("type").Error("must be bind or tmpfs");
  }
  std::erase_if(spec->mounts, [&mount](const runtime::Mount& other) {
    return runtime::CleanMountPath(other.target) == mount.target;
  });
  spec->mounts.push_back(std::move(mount));
  return absl::OkStatus();
}

// Hooks by their position in a container's start, and then in the order of the specifications.
using CdiHooks = std::multimap<ptrdiff_t, runtime::OciHook>;

absl::Status ReadCdiHook(const config::Field& field, CdiHooks* hooks) {
  SKIFF_RETURN_IF_ERROR(field.CheckKeys({"hookName", "path", "args", "env", "timeout"}));
  const std::vector<std::string> stages = {"prestart", "createRuntime", "createContainer",
                                           "startContainer"};
  SKIFF_ASSIGN_OR_RETURN(const std::string name, field.Member("hookName").Text());
  const auto stage = absl::c_find(stages, name);
  if (stage == stages.end()) {
    return field.Error(
        absl::StrCat("is a \"", name, "\" hook; Skiff runs only ", absl::StrJoin(stages, ", ")));
  }
  runtime::OciHook hook;
  hook.in_container = name == "startContainer";
  SKIFF_ASSIGN_OR_RETURN(hook.path, field.Member("path").Path());
  SKIFF_ASSIGN_OR_RETURN(hook.args, CdiStrings(field.Member("args")));
  SKIFF_ASSIGN_OR_RETURN(hook.env, CdiStrings(field.Member("env")));
  SKIFF_ASSIGN_OR_RETURN(hook.timeout_seconds, CdiNumber(field.Member("timeout"), 0));
  hooks->emplace(stage - stages.begin(), std::move(hook));
  return absl::OkStatus();
}

absl::Status ApplyCdiEdits(const config::Field& edits, runtime::ContainerSpec* spec,
                           CdiHooks* hooks) {
  SKIFF_RETURN_IF_ERROR(
      edits.CheckKeys({"env", "deviceNodes", "mounts", "hooks", "additionalGids"}));
  SKIFF_RETURN_IF_ERROR(ApplyCdiEnv(edits.Member("env"), spec));
  SKIFF_ASSIGN_OR_RETURN(const auto nodes, edits.Member("deviceNodes").Items());
  for (const config::Field& node : nodes) SKIFF_RETURN_IF_ERROR(ApplyCdiDeviceNode(node, spec));
  SKIFF_ASSIGN_OR_RETURN(const auto mounts, edits.Member("mounts").Items());
  for (const config::Field& mount : mounts) SKIFF_RETURN_IF_ERROR(ApplyCdiMount(mount, spec));
  SKIFF_ASSIGN_OR_RETURN(const auto listed_hooks, edits.Member("hooks").Items());
  for (const config::Field& hook : listed_hooks) SKIFF_RETURN_IF_ERROR(ReadCdiHook(hook, hooks));
  SKIFF_ASSIGN_OR_RETURN(const auto groups, edits.Member("additionalGids").Items());
  for (const config::Field& group : groups) {
    SKIFF_ASSIGN_OR_RETURN(const uint32_t gid, CdiNumber(group, 0));
    if (gid != 0) spec->supplemental_groups.push_back(gid);  // The specification excludes root's.
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status InjectCdiDevices(const std::vector<std::string>& names, runtime::ContainerSpec* spec) {
  if (names.empty()) return absl::OkStatus();
  const CdiIndex index;
  std::set<const CdiDevice*> devices;
  std::set<const CdiSpecFile*> files;
  CdiHooks hooks;
  for (const std::string& name : names) {
    SKIFF_ASSIGN_OR_RETURN(const CdiDevice* const device, index.Find(name));
    if (!devices.insert(device).second) continue;
    absl::Status applied;
    if (files.insert(device->file).second) {
      const config::Field root(&device->file->document, "");
      applied = ApplyCdiEdits(root.Member("containerEdits"), spec, &hooks);
    }
    if (applied.ok()) applied = ApplyCdiEdits(device->edits, spec, &hooks);
    SKIFF_RETURN_IF_ERROR(
        Annotate(applied, absl::StrCat("CDI device ", name, " in ", device->file->path)));
  }
  for (auto& [stage, hook] : hooks) spec->hooks.push_back(std::move(hook));
  return absl::OkStatus();
}

}  // namespace skiff::node
