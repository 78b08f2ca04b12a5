#include "node/containers/run_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "blobs/blob_readers.h"
#include "blobs/disk_space.h"
#include "client/run_protocol.h"
#include "node/volumes/volume_files.h"
#include "node/volumes/volumes.h"

namespace skiff::node {
namespace {

// A smaller input is copied faster than a layer is made and mounted.
constexpr int64_t kSmallestLayerBytes = 1 << 20;

absl::StatusOr<std::vector<client::BundleEntry>> ReadRunInputs(const corev1::Pod& pod,
                                                               const References& references) {
  if (pod.metadata().annotations().count(client::kRunInputsAnnotation) == 0) {
    return std::vector<client::BundleEntry>();
  }
  std::string bundle;
  for (const std::string& name : client::RunInputNames(pod.metadata())) {
    const auto found = references.find("secrets/" + name);
    if (found == references.end() || found->second == nullptr) {
      return absl::NotFoundError(absl::StrCat("secret \"", name, "\" not found"));
    }
    const auto& data = found->second->As<corev1::Secret>().data();
    if (const auto part = data.find(client::kRunDataKey); part != data.end())
      bundle += part->second;
  }
  return client::DecodeBundle(bundle);
}

// The kubelet tries again after any error but kFailedPrecondition.
absl::Status StagingError(const absl::Status& cause, bool has_data) {
  const std::string message = absl::StrCat("cannot stage the inputs: ", cause.message());
  const bool is_final = has_data && (absl::IsDataLoss(cause) || absl::IsResourceExhausted(cause));
  return is_final ? absl::FailedPreconditionError(message) : absl::UnavailableError(message);
}

// The container's user reads the staged files through a descriptor; their parent directory is
// private.
class InputStager {
 public:
  explicit InputStager(runtime::ContainerFiles* files) : files_(files) {}

  absl::Status MakeDirectory() const {
    const char* const dir = files_->dir.c_str();
    const bool made = (mkdir(dir, 0755) == 0 || errno == EEXIST) && chmod(dir, 0755) == 0;
    return made ? absl::OkStatus() : ErrnoStatus(errno, dir);
  }

  // An empty `path` stands for standard input.
  absl::Status AddFile(const std::string& path,
                       absl::FunctionRef<absl::Status(const blobs::ByteSink&)> fill) {
    SKIFF_RETURN_IF_ERROR(
        Write(path.empty() ? "stdin" : absl::StrCat(files_->inputs.size()), fill));
    if (path.empty()) {
      files_->has_stdin = true;
    } else {
      files_->inputs.push_back(path);
    }
    return absl::OkStatus();
  }

  absl::Status AddFetched(const FetchedInput& fetched, const StagingSource& source) {
    const blobs::CachedInput& cached = fetched.cached;
    SKIFF_ASSIGN_OR_RETURN(const auto content, blobs::ReadFile(cached.path));
    if (fetched.input.kind == client::DataInput::Kind::kFiles) return AddArchived(content.get());
    const auto heartbeat = [running = source.running] {
      return *running ? absl::OkStatus() : absl::CancelledError("the node is stopping");
    };
    const auto copy = [&](const blobs::ByteSink& sink) {
      SKIFF_RETURN_IF_ERROR(blobs::CheckSpace(files_->dir, cached.size));
      return blobs::CopyBlob(content.get(), "", [&](absl::string_view data) {
        SKIFF_RETURN_IF_ERROR(heartbeat());
        return sink(data);
      });
    };
    // Through /proc, a command could open the file of its standard input for writing.
    if (fetched.input.path.empty()) return AddFile("", copy);
    runtime::LargeInput& large = files_->large.emplace_back();
    large = {fetched.input.path, absl::StrCat("large-", files_->large.size()), cached.is_tree,
             cached.size};
    const std::string staged = absl::StrCat(files_->dir, "/", large.staged);
    unlink(staged.c_str());
    if (link(cached.path.c_str(), staged.c_str()) != 0) {
      SKIFF_RETURN_IF_ERROR(Write(large.staged, copy));
    }
    if (fetched.input.shared && cached.size >= kSmallestLayerBytes) {
      large.make_layer = [cache = source.cache, cached, heartbeat](const std::string& path,
                                                                   const blobs::FileOwner& owner) {
        const absl::StatusOr<std::string> layer = cache->Layer(cached, path, owner, heartbeat);
        return layer.ok() ? layer : StagingError(layer.status(), /*has_data=*/true);
      };
    }
    return blobs::NodeCache::KeepFor(cached, files_->dir);
  }

 private:
  absl::Status Write(const std::string& name,
                     absl::FunctionRef<absl::Status(const blobs::ByteSink&)> fill) const {
    const std::string path = absl::StrCat(files_->dir, "/", name);
    const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644));
    if (!fd.valid() || fchmod(fd.get(), 0644) != 0) return ErrnoStatus(errno, path);
    return fill([&](absl::string_view data) { return WriteAll(fd.get(), data, path); });
  }

  absl::Status AddArchived(blobs::BlobReader* archive) {
    SKIFF_RETURN_IF_ERROR(blobs::CheckSpace(files_->dir, archive->size()));
    blobs::ArchiveReader reader(archive);
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const std::optional<blobs::ArchiveEntry> entry, reader.Next());
      if (!entry) return absl::OkStatus();
      if (entry->type != blobs::EntryType::kFile || files_->inputs.size() > client::kMaxRunFiles) {
        return absl::DataLossError("the archive of the input files is not a short list of files");
      }
      SKIFF_RETURN_IF_ERROR(AddFile(entry->path, [&](const blobs::ByteSink& sink) -> absl::Status {
        while (true) {
          SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, reader.ReadContent());
          if (piece.empty()) return absl::OkStatus();
          SKIFF_RETURN_IF_ERROR(sink(piece));
        }
      }));
    }
  }

  runtime::ContainerFiles* const files_;
};

absl::Status WriteStagedInputs(const std::vector<client::BundleEntry>& inputs,
                               const StagingSource& source, runtime::ContainerFiles* files) {
  InputStager stager(files);
  SKIFF_RETURN_IF_ERROR(stager.MakeDirectory());
  for (const client::BundleEntry& input : inputs) {
    SKIFF_RETURN_IF_ERROR(stager.AddFile(
        input.path, [&](const blobs::ByteSink& sink) { return sink(input.content); }));
  }
  for (const FetchedInput& each : source.fetched) {
    SKIFF_RETURN_IF_ERROR(stager.AddFetched(each, source));
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<std::string> WithRunInputs(const corev1::Pod& pod,
                                       std::vector<std::string> references) {
  for (const auto& names :
       {client::RunInputNames(pod.metadata()), client::RunSourceNames(pod.metadata())}) {
    for (const std::string& name : names) references.push_back("secrets/" + name);
  }
  return references;
}

// No volume's name begins with a dot.
std::string RunFilesDir(const PodPlaces& places) { return places.volumes_dir + "/..run"; }

absl::Status StageRunFiles(const corev1::Pod& pod, const PodPlaces& places,
                           const References& references, const StagingSource& source,
                           runtime::ContainerSpec* spec) {
  const bool has_data = client::HasDataInputs(pod.metadata());
  if ((!client::IsRunPod(pod.metadata()) && !has_data) || places.volumes_dir.empty() ||
      spec->name != pod.spec().containers(0).name()) {
    return absl::OkStatus();
  }
  const auto inputs = ReadRunInputs(pod, references);
  const auto outputs = client::RunOutputPaths(pod.metadata());
  if (!inputs.ok() || !outputs.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot prepare the files of the container: ",
                     (inputs.ok() ? outputs.status() : inputs.status()).message()));
  }
  // A working directory that the image lacks is created for the container's user, as inputs are.
  const bool has_files = has_data || !inputs->empty() || !outputs->empty();
  if (!has_files && (spec->working_dir.empty() || places.on_host)) return absl::OkStatus();
  if (places.files_dir.empty()) {
    return has_files ? absl::FailedPreconditionError(
                           "only the runtimes linux and process support inputs and outputs")
                     : absl::OkStatus();
  }
  spec->files.dir = RunFilesDir(places);
  spec->files.outputs = *outputs;
  absl::Status written = MakeVolumesDir(places.volumes_dir);
  if (written.ok()) written = WriteStagedInputs(*inputs, source, &spec->files);
  return written.ok() ? written : StagingError(written, has_data);
}

}  // namespace skiff::node
