#include "sdk/images/build_context.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/read_file.h"
#include "base/status.h"
#include "runtime/image/tar_reader.h"
#include "runtime/rootless/id_mapping.h"
#include "sdk/images/image_inputs.h"
#include "sdk/images/text_file.h"

namespace skiff::sdk {
namespace {

constexpr size_t kMostDockerfileBytes = 4 << 20;

// Returns at most one byte more than kMostDockerfileBytes. kNotFound.
using ContextFileReader = absl::FunctionRef<absl::StatusOr<std::string>(const std::string& name)>;

absl::StatusOr<std::string> ReadStartOfFile(const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno == ENOTDIR ? ENOENT : errno, path);
  const runtime::ByteSource source = runtime::ReadFrom(fd.get());
  std::string out;
  while (out.size() <= kMostDockerfileBytes) {
    const auto piece = source();
    if (!piece.ok()) return Annotate(piece.status(), path);
    if (piece->empty()) break;
    absl::StrAppend(&out, *piece);
  }
  return out;
}

// Returns the name and the content of the first file that exists, or two empty strings.
absl::StatusOr<std::pair<std::string, std::string>> ReadFirstOf(
    const std::vector<std::string>& names, ContextFileReader read) {
  for (const std::string& name : names) {
    const absl::StatusOr<std::string> text = read(name);
    if (absl::IsNotFound(text.status())) continue;
    SKIFF_RETURN_IF_ERROR(text.status());
    if (text->size() <= kMostDockerfileBytes) return std::pair(name, *text);
    return absl::InvalidArgumentError(name + " is larger than 4 MiB");
  }
  return std::pair<std::string, std::string>();
}

absl::StatusOr<BuildContext> ReadContextIn(const std::string& directory,
                                           const Dockerfile& dockerfile, bool is_filtered,
                                           ContextFileReader read) {
  BuildContext out{dockerfile.path.empty() ? "Dockerfile" : dockerfile.path, dockerfile.text};
  std::vector<std::string> ignore_files = {".containerignore", ".dockerignore"};
  if (out.text.empty()) {
    std::vector<std::string> names = {out.name};
    if (dockerfile.path.empty() || dockerfile.path == "Dockerfile") {
      names.insert(names.end(), {"dockerfile", "Containerfile"});
    }
    SKIFF_ASSIGN_OR_RETURN(std::tie(out.name, out.text), ReadFirstOf(names, read));
    if (out.name.empty()) {
      return absl::NotFoundError(absl::StrCat("the build context has no ", names[0]));
    }
    if (out.text.empty()) return absl::InvalidArgumentError(out.name + " is empty");
    ignore_files.insert(ignore_files.begin(),
                        {out.name + ".dockerignore", out.name + ".containerignore"});
  }
  if (is_filtered) ignore_files.clear();
  SKIFF_ASSIGN_OR_RETURN(const auto ignore_file, ReadFirstOf(ignore_files, read));
  SKIFF_ASSIGN_OR_RETURN(IgnorePatterns ignored,
                         IgnorePatterns::Parse(ignore_file.second, ignore_file.first));
  out.files = SourceTree::OfContext(directory, std::move(ignored));
  return out;
}

absl::StatusOr<bool> IsContextDirectory(const std::string& context) {
  struct stat info {};
  if (stat(context.c_str(), &info) == 0) return S_ISDIR(info.st_mode);
  if (absl::StrContains(context, "://") || context.starts_with("git@") ||
      context.starts_with("github.com/")) {
    return absl::UnimplementedError(
        "a URL is not supported as the build context: download or clone it first");
  }
  return ErrnoStatus(errno, "the build context " + context);
}

}  // namespace

absl::StatusOr<BuildContext> OpenBuildContext(const Dockerfile& dockerfile,
                                              runtime::ImageStore* store) {
  SKIFF_ASSIGN_OR_RETURN(const bool is_directory, IsContextDirectory(dockerfile.context));
  if (!is_directory) {
    SKIFF_ASSIGN_OR_RETURN(const runtime::ByteSource tar,
                           LocalInputs().Open({dockerfile.context, /*is_rootfs=*/true}));
    return UnpackBuildContext(dockerfile, tar, store);
  }
  const std::filesystem::path directory = dockerfile.context;
  return ReadContextIn(directory, dockerfile, /*is_filtered=*/false,
                       [&](const std::string& name) { return ReadStartOfFile(directory / name); });
}

absl::StatusOr<BuildContext> UnpackBuildContext(const Dockerfile& dockerfile,
                                                const runtime::ByteSource& tar,
                                                runtime::ImageStore* store) {
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<runtime::Staging> staging, store->NewStaging());
  const absl::StatusOr<std::string> diff_id = staging->AddNewLayer(tar);
  if (!diff_id.ok()) return Annotate(diff_id.status(), "the build context");
  const std::string directory = absl::StrCat(staging->path(), "/", runtime::DigestHex(*diff_id));
  const auto read = [&](const std::string& name) -> absl::StatusOr<std::string> {
    if (!S_ISREG(runtime::FindStacked({directory}, name).info.st_mode)) {
      return absl::NotFoundError(name);
    }
    return runtime::ReadLayeredFile({directory}, name, kMostDockerfileBytes + 1);
  };
  absl::StatusOr<BuildContext> out;
  SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([&] {
    out = ReadContextIn(directory, dockerfile, /*is_filtered=*/!dockerfile.text.empty(), read);
    return out.status();
  }));
  out->staging = std::move(staging);
  return out;
}

absl::StatusOr<runtime::ByteSource> PackBuildContext(Dockerfile* dockerfile) {
  SKIFF_ASSIGN_OR_RETURN(const bool is_directory, IsContextDirectory(dockerfile->context));
  if (!is_directory) return LocalInputs().Open({dockerfile->context, /*is_rootfs=*/true});
  SKIFF_ASSIGN_OR_RETURN(BuildContext context, OpenBuildContext(*dockerfile, nullptr));
  dockerfile->path = context.name;
  dockerfile->text = Utf16ToUtf8(std::move(context.text));
  SKIFF_ASSIGN_OR_RETURN(std::vector<SourceFile> files, context.files.List(""));
  return PackSourceFiles(std::move(files));
}

bool IsTarFile(const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!fd.valid()) return false;
  bool has_entry = false;
  runtime::ReadTar(runtime::ReadFrom(fd.get()), nullptr, [&](archive*, archive_entry*) {
    has_entry = true;
    return absl::CancelledError();
  }).IgnoreError();
  return has_entry;
}

}  // namespace skiff::sdk
