#include "images/dockerfile/copy_step.h"

#include <fcntl.h>

#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/image_reference.h"
#include "base/read_file.h"
#include "base/status.h"
#include "images/dockerfile/config_instructions.h"
#include "images/dockerfile/copy_plan.h"
#include "images/dockerfile/download.h"
#include "runtime/image/digest.h"
#include "runtime/rootless/id_mapping.h"
#include "sdk/images/build_context.h"

namespace skiff::images {
namespace {

// One source, or one match of a source with wildcards.
struct CopySource {
  std::vector<sdk::SourceFile> files;  // By their names below the destination.
  bool is_one_file = false;            // The destination may be its new name.
  bool may_unpack = false;
  std::string url = {};  // If set, the one file has no content until it is downloaded.
};

bool IsGitSource(const std::string& source) {
  const std::string address = source.substr(0, source.find_first_of("#?"));
  return source.starts_with("git@") || source.starts_with("git://") ||
         source.starts_with("ssh://") ||
         (absl::StrContains(source, "://") && address.ends_with(".git"));
}

std::string LeafOfName(const std::string& name) { return name.substr(name.rfind('/') + 1); }

class CopyStep {
 public:
  CopyStep(const StepScope& scope, const Instruction& instruction)
      : scope_(scope), instruction_(instruction), is_add_(instruction.keyword == "ADD") {}

  absl::StatusOr<RootFiles> Apply() {
    SKIFF_RETURN_IF_ERROR(ReadFlags());
    std::vector<std::string> words =
        instruction_.list.value_or(SplitRawWords(instruction_.arguments, scope_.expander.escape));
    SKIFF_ASSIGN_OR_RETURN(const std::string destination, Expand(words.back()));
    words.pop_back();
    if (destination.empty()) return absl::InvalidArgumentError("the destination is empty");
    destination_ = PathInImage(scope_.config, destination);
    into_directory_ = destination.ends_with('/') || LeafOfName(destination) == "." || parents_;
    absl::Status added;
    for (size_t i = 0; i < words.size() && added.ok(); ++i) added = AddSources(words[i]);
    SKIFF_RETURN_IF_ERROR(other_files_.CheckPresent());  // It is the cause of any other error.
    SKIFF_RETURN_IF_ERROR(added);
    if (!checksum_.empty() && (sources_.size() != 1 || sources_[0].url.empty())) {
      return absl::InvalidArgumentError("--checksum needs one URL as the source");
    }
    if (checksum_.empty()) SKIFF_RETURN_IF_ERROR(DownloadAll());
    std::string identity;
    SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&] { return Identify(&identity); }));
    return scope_.cache.Extend(
        scope_.files, identity,
        [this](const runtime::Staging& staging, const std::string&) { return MakeLayer(staging); },
        scope_.was_cached);
  }

 private:
  // The strings of a JSON array have no quotes left to remove.
  absl::StatusOr<std::string> Expand(const std::string& word) const {
    return instruction_.list ? scope_.expander.Document(word) : scope_.expander.Word(word);
  }

  absl::Status ReadFlags() {
    for (const auto& [name, written] : instruction_.flags) {
      SKIFF_ASSIGN_OR_RETURN(const std::string value, scope_.expander.Word(written));
      if (name == "from") {
        SKIFF_ASSIGN_OR_RETURN(other_files_, scope_.files_of(value));
        other_tree_ = other_files_.Tree();
        from_ = value;
      } else if (name == "exclude") {
        SKIFF_RETURN_IF_ERROR(Annotate(excluded_.Add(value), "--exclude"));
      } else if (name == "chown") {
        owner_ = value;
      } else if (name == "chmod") {
        if (!value.empty()) SKIFF_RETURN_IF_ERROR(ChangeMode(0, value).status());
        mode_ = value;
      } else if (name == "checksum") {
        if (!IsSha256Digest(value))
          return absl::InvalidArgumentError("write --checksum=sha256:HEX");
        checksum_ = value;
      } else {
        // --link only allows a builder to reuse more layers, and --keep-git-dir is for Git sources.
        SKIFF_ASSIGN_OR_RETURN(const bool on, ParseSwitch("--" + name, value));
        if (name == "parents") parents_ = on;
        if (name == "unpack") unpack_ = on;
      }
    }
    return absl::OkStatus();
  }

  absl::Status AddSources(const std::string& word) {
    if (next_document_ < instruction_.documents.size() && word.starts_with("<<")) {
      const HereDocument& document = instruction_.documents[next_document_++];
      if (word != document.marker) {
        return absl::InvalidArgumentError("write the here-document as <<NAME, without a space");
      }
      SKIFF_ASSIGN_OR_RETURN(std::string content, document.expands
                                                      ? scope_.expander.Document(document.content)
                                                      : document.content);
      sources_.push_back(
          {{sdk::SourceFile::Text(SourceName(document.name), std::move(content), 0644)}, true});
      return absl::OkStatus();
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string source, Expand(word));
    if (source.empty()) return absl::InvalidArgumentError("a source is empty");
    if (is_add_ && IsGitSource(source)) {
      return absl::UnimplementedError(
          "ADD of a Git repository is not supported: clone it in a RUN");
    }
    if (!source.starts_with("http://") && !source.starts_with("https://")) {
      return runtime::AsFileOwner([&] { return AddMatches(source); });
    }
    if (!is_add_) return absl::InvalidArgumentError("COPY cannot download a URL: use ADD");
    if (checksum_.empty() && !scope_.environment.is_trusted) {
      return absl::PermissionDeniedError(
          "only an administrator may ADD a URL without --checksum: give one, or download it in a "
          "RUN");
    }
    const std::string address = source.substr(0, source.find_first_of("#?"));
    const std::string name = absl::c_count(address, '/') > 2 ? LeafOfName(address) : "";
    sources_.push_back({{{SourceName(name)}}, true, unpack_.value_or(false), source});
    return absl::OkStatus();
  }

  const sdk::SourceTree& tree() const { return other_tree_ ? *other_tree_ : scope_.context; }

  absl::Status AddMatches(const std::string& source) {
    const std::string name = SourceName(source);
    std::vector<sdk::SourceFile> matches;
    if (name.find_first_of("*?[") != std::string::npos) {
      SKIFF_ASSIGN_OR_RETURN(matches, tree().Glob(name, /*recursive=*/parents_));
    } else {
      SKIFF_ASSIGN_OR_RETURN(std::optional<sdk::SourceFile> file, tree().Find(name));
      if (!file) {
        return absl::NotFoundError(
            other_tree_ ? absl::StrCat(source, " does not exist in ", from_)
                        : source + " is not in the build context, or .dockerignore excludes it");
      }
      matches.push_back(*std::move(file));
    }
    // With --parents, the directories before a "/./" are not kept.
    const size_t pivot = source.find("/./");
    const std::string dropped =
        pivot == std::string::npos ? "" : SourceName(source.substr(0, pivot));
    const size_t depth = dropped.empty() ? 0 : static_cast<size_t>(absl::c_count(dropped, '/')) + 1;
    for (const sdk::SourceFile& match : matches) SKIFF_RETURN_IF_ERROR(AddMatch(match, depth));
    return absl::OkStatus();
  }

  absl::Status AddMatch(sdk::SourceFile match, size_t dropped_depth) {
    CopySource source;
    std::string prefix;
    if (parents_) {
      std::string walked;
      size_t depth = 0;
      for (const absl::string_view part : absl::StrSplit(match.name, '/', absl::SkipEmpty())) {
        walked = sdk::JoinNames(walked, std::string(part));
        if (depth++ < dropped_depth) continue;
        prefix = sdk::JoinNames(prefix, std::string(part));
        SKIFF_ASSIGN_OR_RETURN(const auto found, tree().Find(walked));
        source.files.push_back(found.value_or(match));
        source.files.back().name = prefix;
      }
      if (excluded_.Ignores(prefix)) return absl::OkStatus();
    }
    if (match.is_directory()) {
      SKIFF_ASSIGN_OR_RETURN(auto below, tree().List(match.name, excluded_));
      for (sdk::SourceFile& file : below) {
        file.name = sdk::JoinNames(prefix, file.name);
        source.files.push_back(std::move(file));
      }
    } else if (!parents_) {
      match.name = LeafOfName(match.name);
      if (excluded_.Ignores(match.name)) return absl::OkStatus();
      const bool may_unpack = is_add_ && unpack_.value_or(true) && S_ISREG(match.info.st_mode);
      source = {{std::move(match)}, true, may_unpack};
    }
    sources_.push_back(std::move(source));
    return absl::OkStatus();
  }

  absl::StatusOr<const runtime::Staging*> NewScratch() {
    SKIFF_ASSIGN_OR_RETURN(scratch_.emplace_back(), scope_.environment.store->NewStaging());
    return scratch_.back().get();
  }

  absl::Status DownloadAll() {
    for (CopySource& source : sources_) {
      if (source.url.empty()) continue;
      const std::string url = std::exchange(source.url, "");
      SKIFF_ASSIGN_OR_RETURN(const runtime::Staging* const scratch, NewScratch());
      auto file = Download(scope_.environment, url, scratch->path() + "/download");
      if (!file.ok()) return Annotate(file.status(), "cannot download the file");
      file->name = source.files[0].name;
      source.files[0] = *file;
      if (checksum_.empty()) continue;
      SKIFF_ASSIGN_OR_RETURN(const std::string digest, runtime::DigestOfFile(file->path));
      if (digest == checksum_) continue;
      if (!scope_.environment.is_trusted) {
        return absl::FailedPreconditionError("the download has another checksum");
      }
      return absl::FailedPreconditionError(
          absl::StrCat("the download has the checksum ", digest, ", not ", checksum_));
    }
    return absl::OkStatus();
  }

  absl::Status Identify(std::string* identity) const {
    for (const std::string& field : {std::string(into_directory_ ? "copy into" : "copy to"),
                                     destination_, owner_, mode_, checksum_}) {
      AddToIdentity(field, identity);
    }
    for (const CopySource& source : sources_) {
      SKIFF_ASSIGN_OR_RETURN(const std::string digest,
                             scope_.environment.digests->DigestOf(source.files));
      AddToIdentity(absl::StrCat(source.is_one_file, source.may_unpack, digest), identity);
    }
    return absl::OkStatus();
  }

  // Replaces the source's one file by its entries, if it is an archive.
  absl::Status Unpack(CopySource* source) {
    const sdk::SourceFile file = source->files[0];
    UniqueFd fd;
    SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&] {
      if (sdk::IsTarFile(file.path)) fd.Reset(open(file.path.c_str(), O_RDONLY | O_CLOEXEC));
      return absl::OkStatus();
    }));
    if (!fd.valid()) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const runtime::Staging* const scratch, NewScratch());
    const auto diff_id = scratch->AddNewLayer(runtime::ReadFrom(fd.get()));
    if (!diff_id.ok()) return Annotate(diff_id.status(), file.name);
    const std::string root = absl::StrCat(scratch->path(), "/", runtime::DigestHex(*diff_id));
    SKIFF_ASSIGN_OR_RETURN(const std::string list, ReadFileContents(root + ".implicit"));
    const std::set<std::string> implicit = absl::StrSplit(list, '\0', absl::SkipEmpty());
    source->is_one_file = false;
    return runtime::AsFileOwner([&]() -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(source->files, sdk::SourceTree::OfLayers({root}).List(""));
      std::erase_if(source->files, [&](const auto& each) { return implicit.contains(each.name); });
      return absl::OkStatus();
    });
  }

  absl::Status Plan(std::vector<sdk::SourceFile>* out) const {
    std::optional<FileOwner> owner;
    if (!owner_.empty()) {
      SKIFF_ASSIGN_OR_RETURN(owner, FindCopyOwner(scope_.files.image, owner_));
    }
    CopyPlan plan(scope_.files.Layers(), owner, mode_);
    const bool renames =
        sources_.size() == 1 && !into_directory_ && !plan.HasDirectory(destination_);
    for (const CopySource& source : sources_) {
      if (source.is_one_file && renames) {
        SKIFF_RETURN_IF_ERROR(plan.AddFileAs(destination_, source.files[0]));
      } else if (source.is_one_file && source.files[0].name.empty()) {
        return absl::InvalidArgumentError("the URL has no file name: put one in the destination");
      } else {
        SKIFF_RETURN_IF_ERROR(plan.AddFiles(destination_, source.files));
      }
    }
    SKIFF_ASSIGN_OR_RETURN(*out, std::move(plan).Finish());
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> MakeLayer(const runtime::Staging& staging) {
    SKIFF_RETURN_IF_ERROR(DownloadAll());
    for (CopySource& source : sources_) {
      if (source.may_unpack) SKIFF_RETURN_IF_ERROR(Unpack(&source));
    }
    std::vector<sdk::SourceFile> files;
    SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&] { return Plan(&files); }));
    return AddLayerOf(std::move(files), staging, scope_.environment);
  }

  const StepScope& scope_;
  const Instruction& instruction_;
  const bool is_add_;
  std::string from_;
  RootFiles other_files_;
  std::optional<sdk::SourceTree> other_tree_;
  sdk::IgnorePatterns excluded_;
  std::string owner_;
  std::string mode_;
  std::string checksum_;
  bool parents_ = false;
  std::optional<bool> unpack_;
  std::string destination_;
  bool into_directory_ = false;
  size_t next_document_ = 0;
  std::vector<CopySource> sources_;
  std::vector<std::unique_ptr<runtime::Staging>> scratch_;  // Downloads and unpacked archives.
};

}  // namespace

absl::StatusOr<RootFiles> ApplyCopy(const StepScope& scope, const Instruction& instruction) {
  return CopyStep(scope, instruction).Apply();
}

absl::StatusOr<RootFiles> CreateWorkingDirectory(const StepScope& scope) {
  const std::string directory = PathInImage(scope.config, ".");
  std::vector<sdk::SourceFile> missing;
  FileOwner owner;
  SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&]() -> absl::Status {
    // A later step may add an unknown user.
    owner = FindImageUser(scope.files.image, scope.config.TextOf("User")).value_or(FileOwner());
    CopyPlan plan(scope.files.Layers(), owner, "");
    SKIFF_RETURN_IF_ERROR(plan.AddDirectories(directory).status());
    SKIFF_ASSIGN_OR_RETURN(missing, std::move(plan).Finish());
    return absl::OkStatus();
  }));
  if (missing.empty()) return scope.files;
  return scope.cache.Extend(
      scope.files, absl::StrCat("workdir ", owner.uid, " ", owner.gid, " ", directory),
      [&](const runtime::Staging& staging, const std::string&) {
        return AddLayerOf(missing, staging, scope.environment);
      },
      scope.was_cached);
}

absl::StatusOr<std::string> AddLayerOf(std::vector<sdk::SourceFile> files,
                                       const runtime::Staging& staging,
                                       const BuildEnvironment& environment) {
  const runtime::ByteSource tar = sdk::PackSourceFiles(std::move(files));
  return staging.AddNewLayer([&]() -> absl::StatusOr<absl::string_view> {
    if (environment.cancellation->cancelled()) return absl::CancelledError("it was cancelled");
    return tar();
  });
}

std::string SourceName(const std::string& source) {
  return PathInImage(api::JsonValue(), source).substr(1);
}

absl::StatusOr<bool> ParseSwitch(absl::string_view what, const std::string& value) {
  bool on = false;
  if (absl::SimpleAtob(value, &on)) return on;
  return absl::InvalidArgumentError(absl::StrCat(what, " must be true or false, not ", value));
}

}  // namespace skiff::images
