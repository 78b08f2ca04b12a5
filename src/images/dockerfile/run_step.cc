#include "images/dockerfile/run_step.h"

#include <archive_entry.h>
#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <filesystem>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "images/dockerfile/config_instructions.h"
#include "images/dockerfile/copy_plan.h"
#include "images/dockerfile/copy_step.h"
#include "images/dockerfile/run_mounts.h"
#include "runtime/image/digest.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::images {
namespace {

// /dev is a tmpfs, so this mount point never reaches a layer.
constexpr char kRunScriptDirectory[] = "/dev/.skiff-script";
constexpr absl::Duration kCacheLockInterval = absl::Milliseconds(100);

// Files that the command sees at `target`.
struct BoundFiles {
  std::string target;
  std::vector<sdk::SourceFile> files;  // The first one, named "", is the source itself.
  std::string digest;
  bool writable = false;
  std::optional<RootFiles> image = {};  // Has the source, unless that is in the context.
  std::string name_in_image = {};
};

// Returns a filter that leaves out all at or below `targets`, and the directories that were made
// only to hold them. Names are relative and without links.
runtime::EntryFilter WithoutMountPoints(std::set<std::string> targets,
                                        std::set<std::string> new_parents) {
  return [targets = std::move(targets),
          new_parents = std::move(new_parents)](archive_entry* entry) -> absl::StatusOr<bool> {
    SKIFF_ASSIGN_OR_RETURN(const std::string name,
                           runtime::CleanTarName(archive_entry_pathname(entry)));
    const auto covers = [&](const std::string& target) {
      return (name + "/").starts_with(target + "/") ||
             absl::StrReplaceAll(name, {{".wh.", ""}}) == target;
    };
    if (absl::c_any_of(targets, covers)) return false;
    // Such a directory comes back by itself if the command has put something in it.
    return !new_parents.contains(name) || archive_entry_mode(entry) != (S_IFDIR | 0755) ||
           archive_entry_uid(entry) != 0 || archive_entry_gid(entry) != 0;
  };
}

class RunStep {
 public:
  RunStep(const StepScope& scope, const Instruction& instruction)
      : scope_(scope), instruction_(instruction) {}

  absl::StatusOr<RootFiles> Apply() {
    SKIFF_RETURN_IF_ERROR(ReadCommand());
    SKIFF_RETURN_IF_ERROR(ReadNetwork());
    for (const auto& [name, value] : instruction_.flags) {
      if (name == "mount") SKIFF_RETURN_IF_ERROR(Annotate(AddMount(value), "--mount"));
    }
    step_.env = scope_.expander.variables;
    step_.working_dir = PathInImage(scope_.config, ".");
    AddIdentity({"user", scope_.config.TextOf("User"), step_.working_dir, step_.network});
    for (const std::string& word : step_.words) AddIdentity({"word", word});
    for (const auto& [name, value] : step_.env) AddIdentity({"env", name, value});
    for (const auto& [name, address] : scope_.settings.hosts) AddIdentity({"host", name, address});
    for (const BoundFiles& bound : bound_) {
      AddIdentity({bound.writable ? "copy" : "bind", bound.target, bound.digest});
    }
    for (const auto& [name, value] : scope_.settings.args) {
      if (IsProxyArgument(name)) step_.env.emplace(name, value);
    }
    const auto& proxies = scope_.environment.proxy_variables;
    step_.env.insert(proxies.begin(), proxies.end());
    return scope_.cache.Extend(
        scope_.files, identity_,
        [this](const runtime::Staging& staging, const std::string& key) {
          step_.key = key;
          return MakeLayer(staging);
        },
        scope_.was_cached);
  }

 private:
  void AddIdentity(std::initializer_list<absl::string_view> fields) {
    for (const absl::string_view field : fields) AddToIdentity(field, &identity_);
  }

  absl::Status ReadCommand() {
    const auto& documents = instruction_.documents;
    if (instruction_.list) {
      step_.words = *instruction_.list;
    } else if (documents.size() != 1 || instruction_.arguments != documents[0].marker) {
      step_.words = ShellCommand(scope_.config, instruction_.ArgumentsWithDocuments());
    } else if (!documents[0].content.starts_with("#!")) {
      step_.words = ShellCommand(scope_.config, documents[0].content);
    } else {
      step_.words = {absl::StrCat(kRunScriptDirectory, "/script")};
      bound_.push_back({kRunScriptDirectory,
                        {sdk::SourceFile::Directory(""),
                         sdk::SourceFile::Text("script", documents[0].content, 0755)},
                        runtime::DigestOf(documents[0].content)});
    }
    return step_.words[0].empty() ? absl::InvalidArgumentError("the command is empty")
                                  : absl::OkStatus();
  }

  absl::Status ReadNetwork() {
    if (instruction_.Flag("security", "sandbox") != "sandbox") {
      return absl::UnimplementedError("--security supports only sandbox");
    }
    const std::string network = instruction_.Flag("network", "default");
    step_.network = network == "default" ? scope_.settings.network : network;
    if (network == "default" || network == "none") return absl::OkStatus();
    if (network != "host") return absl::InvalidArgumentError("--network is default, none or host");
    if (scope_.settings.network == "host") return absl::OkStatus();
    return absl::UnimplementedError("--network=host needs a build whose network is host");
  }

  absl::Status AddMount(const std::string& text) {
    SKIFF_ASSIGN_OR_RETURN(RunMount mount, ParseRunMount(text, scope_.expander));
    if (!mount.target.empty()) mount.target = PathInImage(scope_.config, mount.target);
    if (mount.target == "/") return absl::InvalidArgumentError("the target cannot be /");
    if (mount.type == "bind") return AddBind(mount);
    if (mount.type == "ssh") {
      if (mount.required) return absl::UnimplementedError("an SSH agent cannot be forwarded");
      notes_ += "the step gets no SSH agent, because none can be forwarded\n";
      return absl::OkStatus();
    }
    AddIdentity({mount.type, mount.target, mount.id, mount.env,
                 absl::StrCat(mount.read_only, " ", mount.mode, " ", mount.size_bytes)});
    CommandMount out{.target = mount.target, .read_only = mount.read_only};
    if (mount.type == "tmpfs") {
      out.kind = CommandMount::Kind::kMemory;
      out.size_bytes = mount.size_bytes;
    } else if (mount.type == "cache") {
      out.kind = CommandMount::Kind::kCache;
      const std::string digest = runtime::DigestOf(mount.id.empty() ? mount.target : mount.id);
      out.source = "build-cache-" + runtime::DigestHex(digest).substr(0, 20);
      if (mount.exclusive) locked_caches_.insert(out.source);
    } else if (const auto secret = scope_.settings.secrets.find(mount.id);
               secret != scope_.settings.secrets.end()) {
      out.kind = CommandMount::Kind::kSecret;
      out.source = secret->second;
      out.variable = mount.env;
      // A Secret's files belong to root, so any other owner reads them as "others".
      out.mode = mount.has_owner ? mount.mode | (mount.mode >> 6) * 011 : mount.mode;
    } else {
      AddIdentity({"missing"});
      if (!mount.required) return absl::OkStatus();
      return absl::FailedPreconditionError(absl::StrCat("the build has no secret ", mount.id));
    }
    step_.mounts.push_back(std::move(out));
    return absl::OkStatus();
  }

  absl::Status AddBind(const RunMount& mount) {
    BoundFiles bound{.target = mount.target, .writable = !mount.read_only};
    bound.name_in_image = SourceName(mount.source);
    if (!mount.from.empty()) {
      SKIFF_ASSIGN_OR_RETURN(bound.image, scope_.files_of(mount.from));
    }
    const sdk::SourceTree tree = bound.image ? bound.image->Tree() : scope_.context;
    SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&]() -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(std::optional<sdk::SourceFile> source, tree.Find(bound.name_in_image));
      if (!source) {
        return absl::NotFoundError(absl::StrCat(mount.source, " does not exist in ",
                                                bound.image ? mount.from : "the build context"));
      }
      if (source->is_directory()) {
        SKIFF_ASSIGN_OR_RETURN(bound.files, tree.List(source->name));
      }
      source->name.clear();
      bound.files.insert(bound.files.begin(), *std::move(source));
      SKIFF_ASSIGN_OR_RETURN(bound.digest, scope_.environment.digests->DigestOf(bound.files));
      return absl::OkStatus();
    }));
    if (bound.image) SKIFF_RETURN_IF_ERROR(bound.image->CheckPresent());
    bound_.push_back(std::move(bound));
    return absl::OkStatus();
  }

  // Returns `parent` with the files at `name`, in place of what was there.
  absl::StatusOr<RootFiles> Place(const RootFiles& parent, const BoundFiles& bound,
                                  const std::string& name) const {
    const auto make = [&](const runtime::Staging& staging,
                          const std::string&) -> absl::StatusOr<std::string> {
      std::vector<sdk::SourceFile> files = bound.files;
      for (sdk::SourceFile& file : files) file.name = sdk::JoinNames(name, file.name);
      return AddLayerOf(std::move(files), staging, scope_.environment);
    };
    RootFiles below = parent;
    if (!parent.image.layer_dirs.empty()) {  // An empty file hides a directory of lower layers.
      SKIFF_ASSIGN_OR_RETURN(
          below, scope_.cache.Extend(parent, "hide " + name,
                                     [&](const runtime::Staging& staging, const std::string&) {
                                       return AddLayerOf({sdk::SourceFile::Text(name, "", 0)},
                                                         staging, scope_.environment);
                                     }));
    }
    return scope_.cache.Extend(below, absl::StrCat("place ", bound.digest, " ", name), make);
  }

  // A read-only bind is an image volume. A writable one is a part of the pod's image, and the
  // filter drops what the command has changed in it.
  absl::Status PrepareImages() {
    RootFiles root = scope_.files;
    for (const BoundFiles& bound : bound_) {
      if (bound.writable) {
        SKIFF_ASSIGN_OR_RETURN(root, Place(root, bound, resolved_targets_.at(bound.target)));
        continue;
      }
      const bool is_in_image = bound.image && !bound.image->image.layer_dirs.empty();
      CommandMount mount{.target = bound.target,
                         .sub_path = is_in_image ? bound.name_in_image : "files",
                         .read_only = true};
      SKIFF_ASSIGN_OR_RETURN(const RootFiles files,
                             is_in_image ? *bound.image : Place({}, bound, mount.sub_path));
      SKIFF_ASSIGN_OR_RETURN(mount.source, scope_.cache.ReferenceOf(files));
      step_.mounts.push_back(std::move(mount));
    }
    SKIFF_ASSIGN_OR_RETURN(step_.image, scope_.cache.ReferenceOf(root));
    return absl::OkStatus();
  }

  absl::Status LookUpInImage() {
    const runtime::Image& image = scope_.files.image;
    SKIFF_ASSIGN_OR_RETURN(const FileOwner user,
                           FindImageUser(image, scope_.config.TextOf("User")));
    step_.uid = user.uid;
    step_.gid = user.gid;
    for (const BoundFiles& bound : bound_) resolved_targets_[bound.target];
    for (const CommandMount& mount : step_.mounts) resolved_targets_[mount.target];
    resolved_targets_.erase("");
    const CopyPlan existing(image.layer_dirs, std::nullopt, "");
    for (auto& [target, name] : resolved_targets_) {
      SKIFF_ASSIGN_OR_RETURN(const auto found,
                             runtime::ResolveLayeredPath(image.layer_dirs, target));
      if (found.path.empty()) return absl::InvalidArgumentError(target + " is a link to /");
      name = found.path;
      for (auto parent = std::filesystem::path(name).parent_path(); !existing.HasDirectory(parent);
           parent = parent.parent_path()) {
        new_parents_.insert(parent);
      }
    }
    return absl::OkStatus();
  }

  // The locks are files, so that they also hold between processes.
  absl::StatusOr<UniqueFd> LockCache(const std::string& name) const {
    const BuildEnvironment& environment = scope_.environment;
    const std::string directory = environment.store->dir() + "/build-locks";
    mkdir(directory.c_str(), 0700);
    const std::string path = absl::StrCat(directory, "/", environment.name_space, ".", name);
    UniqueFd fd(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (!fd.valid()) return ErrnoStatus(errno, path);
    for (bool first = true; flock(fd.get(), LOCK_EX | LOCK_NB) != 0; first = false) {
      if (errno != EWOULDBLOCK) return ErrnoStatus(errno, path);
      if (first) environment.progress("waiting for a cache that another build has locked\n");
      if (!environment.cancellation->Sleep(kCacheLockInterval)) {
        return absl::CancelledError("it was cancelled");
      }
    }
    return fd;
  }

  absl::StatusOr<std::string> MakeLayer(const runtime::Staging& staging) {
    if (!notes_.empty()) scope_.environment.progress(notes_);
    if (scope_.files.image.layer_dirs.empty()) {
      return absl::FailedPreconditionError("the stage has no files, so no command can run");
    }
    SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([this] { return LookUpInImage(); }));
    SKIFF_RETURN_IF_ERROR(PrepareImages());
    std::vector<UniqueFd> locks;
    for (const std::string& name : locked_caches_) {
      SKIFF_ASSIGN_OR_RETURN(locks.emplace_back(), LockCache(name));
    }
    std::set<std::string> targets;
    for (const auto& [target, name] : resolved_targets_) targets.insert(name);
    return scope_.environment.run_command(
        step_, staging, targets.empty() ? nullptr : WithoutMountPoints(targets, new_parents_));
  }

  const StepScope& scope_;
  const Instruction& instruction_;
  CommandStep step_;
  std::string identity_ = "run";
  std::string notes_;  // Are shown if the command runs.
  std::vector<BoundFiles> bound_;
  std::set<std::string> locked_caches_;  // Sorted, so that two builds cannot deadlock.
  std::map<std::string, std::string> resolved_targets_;
  std::set<std::string> new_parents_;
};

}  // namespace

absl::StatusOr<RootFiles> ApplyRun(const StepScope& scope, const Instruction& instruction) {
  return RunStep(scope, instruction).Apply();
}

bool IsProxyArgument(const std::string& name) {
  const std::string lower = absl::AsciiStrToLower(name);
  const std::set<std::string> known = {"http_proxy", "https_proxy", "ftp_proxy", "all_proxy",
                                       "no_proxy"};
  return known.contains(lower) && (name == lower || name == absl::AsciiStrToUpper(name));
}

}  // namespace skiff::images
