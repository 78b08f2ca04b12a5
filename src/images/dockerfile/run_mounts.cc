#include "images/dockerfile/run_mounts.h"

#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "images/dockerfile/copy_plan.h"
#include "images/dockerfile/copy_step.h"

namespace skiff::images {
namespace {

// Returns the options that a type takes, between spaces, or "" for an unknown type. The options z
// and relabel of buildah concern only SELinux.
absl::string_view OptionsOfMountType(const std::string& type) {
  if (type == "bind") return " target source from ro rw z relabel ";
  if (type == "cache") return " target id sharing source from ro rw mode uid gid z ";
  if (type == "secret") return " target id source env required mode uid gid ";
  if (type == "ssh") return " target id required mode uid gid ";
  return type == "tmpfs" ? " target size " : "";
}

absl::StatusOr<std::map<std::string, std::string>> SplitMountOptions(const std::string& text) {
  const std::map<std::string, std::string> aliases = {{"dst", "target"},
                                                      {"destination", "target"},
                                                      {"src", "source"},
                                                      {"readonly", "ro"},
                                                      {"readwrite", "rw"}};
  const std::set<std::string> switches = {"required", "ro", "rw", "z"};
  std::map<std::string, std::string> options;
  for (const absl::string_view field : absl::StrSplit(text, ',', absl::SkipEmpty())) {
    std::pair<std::string, std::string> option = absl::StrSplit(field, absl::MaxSplits('=', 1));
    absl::AsciiStrToLower(&option.first);
    if (aliases.contains(option.first)) option.first = aliases.at(option.first);
    if (!absl::StrContains(field, '=')) {
      if (!switches.contains(option.first)) {
        return absl::InvalidArgumentError(absl::StrCat("write ", field, "=VALUE"));
      }
      option.second = "true";
    }
    options[option.first] = option.second;
  }
  return options;
}

// "64m" and "64MiB" are the same.
bool ParseMountSize(const std::string& text, int64_t* bytes) {
  const std::string lower = absl::AsciiStrToLower(text);
  absl::string_view number = absl::StripSuffix(absl::StripSuffix(lower, "b"), "i");
  const size_t unit = number.empty() ? std::string::npos : std::string("kmgt").find(number.back());
  if (unit != std::string::npos) number.remove_suffix(1);
  double value = 0;
  if (!absl::SimpleAtod(number, &value)) return false;
  if (unit != std::string::npos) value *= static_cast<double>(int64_t{1} << (10 * (unit + 1)));
  if (!(value >= 0 && value < 1e18)) return false;
  *bytes = static_cast<int64_t>(value);
  return true;
}

absl::Status SetMountOption(const std::string& name, const std::string& value, RunMount* mount) {
  const std::map<std::string, std::string*> texts = {{"target", &mount->target},
                                                     {"source", &mount->source},
                                                     {"from", &mount->from},
                                                     {"id", &mount->id},
                                                     {"env", &mount->env}};
  bool valid = true;
  if (texts.contains(name)) {
    *texts.at(name) = value;
  } else if (name == "ro" || name == "rw" || name == "required") {
    SKIFF_ASSIGN_OR_RETURN(const bool on, ParseSwitch(name, value));
    (name == "required" ? mount->required : mount->read_only) = on != (name == "rw");
  } else if (name == "sharing") {
    mount->exclusive = value == "locked" || value == "private";
    valid = mount->exclusive || value == "shared";
  } else if (name == "mode") {
    SKIFF_ASSIGN_OR_RETURN(const mode_t mode, ChangeMode(0, value));
    mount->mode = static_cast<int>(mode & 0777);
  } else if (name == "uid" || name == "gid") {
    uint32_t id = 0;
    valid = absl::SimpleAtoi(value, &id);
    mount->has_owner = mount->has_owner || id != 0;
  } else if (name == "size") {
    valid = ParseMountSize(value, &mount->size_bytes);
  }
  return valid ? absl::OkStatus()
               : absl::InvalidArgumentError(absl::StrCat(name, " cannot be ", value));
}

}  // namespace

absl::StatusOr<RunMount> ParseRunMount(const std::string& text, const Expander& expander) {
  SKIFF_ASSIGN_OR_RETURN(const std::string expanded, expander.Word(text));
  SKIFF_ASSIGN_OR_RETURN(auto options, SplitMountOptions(expanded));
  RunMount mount;
  if (const auto type = options.extract("type")) mount.type = absl::AsciiStrToLower(type.mapped());
  const absl::string_view known = OptionsOfMountType(mount.type);
  if (known.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("the type is bind, cache, secret, ssh or tmpfs, not ", mount.type));
  }
  mount.read_only = mount.type == "bind";
  for (const auto& [name, value] : options) {
    if (!absl::StrContains(known, absl::StrCat(" ", name, " "))) {
      return absl::InvalidArgumentError(
          absl::StrCat("the type ", mount.type, " has no option ", name));
    }
    SKIFF_RETURN_IF_ERROR(SetMountOption(name, value, &mount));
  }
  if (mount.type == "secret") {
    if (mount.id.empty()) mount.id = mount.source;
    if (mount.id.empty()) mount.id = mount.target.substr(mount.target.rfind('/') + 1);
    if (mount.id.empty()) return absl::InvalidArgumentError("a secret needs an id");
    if (mount.target.empty() && mount.env.empty()) mount.target = "/run/secrets/" + mount.id;
  } else if (mount.type != "ssh" && mount.target.empty()) {
    return absl::InvalidArgumentError("the mount needs a target");
  }
  if (mount.type == "cache" && (!mount.from.empty() || !SourceName(mount.source).empty())) {
    return absl::UnimplementedError("from and source are not supported for a cache");
  }
  return mount;
}

}  // namespace skiff::images
