#include "sdk/images/image_inputs.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/status.h"
#include "runtime/file_tree.h"
#include "runtime/image/digest.h"
#include "runtime/image/tree_packer.h"
#include "sdk/images/pip_files.h"

namespace skiff::sdk {
namespace {

constexpr size_t kMostKnownInputs = 1000;
// A file that changed this recently may change again without getting another time stamp.
constexpr absl::Duration kTimestampGranularity = absl::Seconds(2);

// Returns a hash of the inodes' identities and change times, or "" if they cannot be relied on.
std::string FingerprintOf(const BuildInput& input) {
  const absl::Time settled = SystemClock().Now() - kTimestampGranularity;
  runtime::Sha256 sha;
  const auto add = [&](const std::string& path, int flags) {
    struct stat info {};
    if (fstatat(AT_FDCWD, path.c_str(), &info, flags) != 0) return false;
    sha.Update(absl::StrCat(path.size(), ":", path, info.st_dev, " ", info.st_ino, " ",
                            info.st_size, " ", info.st_ctim.tv_sec, ".", info.st_ctim.tv_nsec,
                            " "));
    return absl::TimeFromTimespec(info.st_ctim) < settled;
  };
  if (!add(input.path, 0)) return "";
  std::error_code error;
  if (!std::filesystem::is_directory(input.path, error)) return sha.Finish();
  for (std::filesystem::recursive_directory_iterator it(input.path, error), end;
       !error && it != end; it.increment(error)) {
    if (!add(it->path(), AT_SYMLINK_NOFOLLOW)) return "";
    if (input.is_rootfs && it->is_directory(error) && runtime::IsMountRoot(it->path())) {
      it.disable_recursion_pending();
    }
  }
  return error ? "" : sha.Finish();
}

std::string FingerprintOfPipFiles(const BuildInput& input) {
  const auto files = CollectPipFiles(input.requirements, input.wheels);
  if (!files.ok()) return "";
  runtime::Sha256 sha;
  for (const runtime::ListedFile& file : *files) {
    const std::string part = file.source.empty() ? file.content : FingerprintOf({file.source});
    if (!file.source.empty() && part.empty()) return "";
    sha.Update(absl::StrCat(file.name, " ", part.size(), ":", part));
  }
  return sha.Finish();
}

}  // namespace

std::optional<BuildInput> InputOfStep(const ImageStep& step) {
  if (step.kind == ImageStep::Kind::kCopy) return BuildInput{step.arguments.at(0)};
  BuildInput input{"a file of pip_install", false, step.requirements, step.wheels};
  return input.is_for_pip() ? std::optional(std::move(input)) : std::nullopt;
}

std::vector<BuildInput> InputsOfDefinition(const ImageDefinition& definition) {
  std::vector<BuildInput> out;
  if (!definition.rootfs.empty()) out.push_back({definition.rootfs, true});
  if (definition.dockerfile) out.push_back({definition.dockerfile->context, true});
  for (const ImageStep& step : definition.steps) {
    if (const std::optional<BuildInput> input = InputOfStep(step)) out.push_back(*input);
  }
  return out;
}

absl::StatusOr<std::string> LocalInputs::Digest(const BuildInput& input) {
  const std::string fingerprint =
      input.is_for_pip() ? FingerprintOfPipFiles(input) : FingerprintOf(input);
  if (!fingerprint.empty()) {
    const MutexLock lock(&mutex_);
    const auto found = known_.find(input);
    if (found != known_.end() && found->second.fingerprint == fingerprint) {
      return found->second.digest;
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const runtime::ByteSource source, Open(input));
  SKIFF_ASSIGN_OR_RETURN(const std::string digest, runtime::DigestOfSource(source));
  const MutexLock lock(&mutex_);
  if (known_.size() >= kMostKnownInputs) known_.clear();
  known_[input] = {fingerprint, digest};
  return digest;
}

absl::StatusOr<runtime::ByteSource> LocalInputs::Open(const BuildInput& input) {
  using Source = runtime::PackOptions::Source;
  if (input.is_for_pip()) {
    SKIFF_ASSIGN_OR_RETURN(auto files, CollectPipFiles(input.requirements, input.wheels));
    return runtime::PackFileList(std::move(files));
  }
  std::error_code error;
  if (!input.is_rootfs || !std::filesystem::is_regular_file(input.path, error)) {
    return runtime::PackTree(input.path,
                             {.source = input.is_rootfs ? Source::kRootfs : Source::kUserFiles});
  }
  const auto file = std::make_shared<UniqueFd>(open(input.path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file->valid()) return ErrnoStatus(errno, input.path);
  return runtime::ByteSource([file, read = runtime::ReadFrom(file->get())] { return read(); });
}

absl::StatusOr<std::string> PackBuildInput(const BuildInput& input, int fd) {
  SKIFF_ASSIGN_OR_RETURN(const runtime::ByteSource source, LocalInputs().Open(input));
  return PackBuildInput(source, fd);
}

absl::StatusOr<std::string> PackBuildInput(const runtime::ByteSource& source, int fd) {
  return runtime::DigestOfSource([&]() -> absl::StatusOr<absl::string_view> {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, source());
    if (fd >= 0) SKIFF_RETURN_IF_ERROR(runtime::WriteAllTo(fd, piece));
    return piece;
  });
}

absl::StatusOr<std::string> ImportRootfs(runtime::ImageStore* store, const runtime::ByteSource& tar,
                                         ImageConfig config, const ImageNaming& naming) {
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<runtime::Staging> staging, store->NewStaging());
  SKIFF_ASSIGN_OR_RETURN(const std::string diff_id, staging->AddNewLayer(tar));
  const auto root = std::filesystem::path(staging->path()) / runtime::DigestHex(diff_id);
  std::error_code error;
  if (std::filesystem::is_empty(root, error)) {
    return absl::InvalidArgumentError("the root file system is empty");
  }
  if (std::filesystem::exists(root / "oci-layout", error) ||
      (std::filesystem::exists(root / "manifest.json", error) &&
       std::filesystem::exists(root / "repositories", error))) {
    return absl::InvalidArgumentError(
        "it holds an image, not a root file system: use `skiff image load`");
  }
  config.AddStep("import", diff_id);
  return config.Commit(store, *staging, naming);
}

}  // namespace skiff::sdk
