#include "node/containers/container_export.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "api/local_path.h"
#include "base/image_reference.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "node/volumes/sized_volume.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_index.h"
#include "runtime/image/manifest.h"
#include "runtime/image/staging.h"
#include "runtime/image/tree_packer.h"
#include "runtime/linux/head/session_protocol.h"

namespace skiff::node {
namespace {

constexpr int kMostPiecesInFlight = 4;
constexpr absl::Duration kExportStopCheckInterval = absl::Milliseconds(100);

// Joins the packing thread and the reader's executor.
class ExportChannel : public std::enable_shared_from_this<ExportChannel> {
 public:
  ExportChannel(Executor* reply_on, ProcessSink sink)
      : reply_on_(reply_on), sink_(std::move(sink)) {}

  // These two run on the executor.
  void Pause(bool paused) {
    const MutexLock lock(&mutex_);
    paused_ = paused;
    changed_.NotifyAll();
  }
  void Close() {
    const MutexLock lock(&mutex_);
    closed_ = true;
    changed_.NotifyAll();
    // The sink may be running, and may own the stream.
    reply_on_->Post([self = shared_from_this()] { self->sink_ = {}; });
  }

  // Waits until the reader takes more. Returns false if it has gone or the node stops.
  bool AwaitRoom(const std::atomic<bool>& node_running) {
    const MutexLock lock(&mutex_);
    const auto ready = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return closed_ || (!paused_ && in_flight_ < kMostPiecesInFlight);
    };
    while (node_running && !changed_.AwaitFor(&mutex_, kExportStopCheckInterval, ready)) {
    }
    return node_running && !closed_;
  }

  void Send(std::string piece) {
    Deliver([piece = std::move(piece)](ProcessSink& sink) mutable {
      sink.on_output(Output::kStdout, std::move(piece));
    });
  }
  void End(absl::Status status) {
    Deliver([status = std::move(status)](ProcessSink& sink) {
      sink.on_end(status.ok() ? absl::StatusOr<int>(0) : status);
    });
  }

 private:
  // Posts under the lock, because the executor may end once the stream is closed.
  void Deliver(std::function<void(ProcessSink&)> call) {
    const MutexLock lock(&mutex_);
    if (closed_) return;
    ++in_flight_;
    reply_on_->Post([self = shared_from_this(), call = std::move(call)] {
      if (self->Taken()) call(self->sink_);
    });
  }

  bool Taken() {
    const MutexLock lock(&mutex_);
    --in_flight_;
    changed_.NotifyAll();
    return !closed_;
  }

  Executor* const reply_on_;
  ProcessSink sink_;  // The executor's.
  Mutex mutex_;
  CondVar changed_;
  int in_flight_ ABSL_GUARDED_BY(mutex_) = 0;
  bool paused_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

class ExportStream final : public ProcessStream {
 public:
  explicit ExportStream(std::shared_ptr<ExportChannel> channel) : channel_(std::move(channel)) {}
  ~ExportStream() override { channel_->Close(); }

  bool Write(std::string /*data*/) override { return true; }
  void CloseInput() override {}
  void PauseOutput(bool paused) override { channel_->Pause(paused); }
  void Resize(uint16_t /*columns*/, uint16_t /*rows*/) override {}

 private:
  const std::shared_ptr<ExportChannel> channel_;
};

absl::Status SendTree(const std::string& dir, const runtime::PackOptions& options,
                      const ContainerExport& request, ExportChannel* channel) {
  runtime::TreePacker packer(dir, options);
  while (channel->AwaitRoom(*request.node_running)) {
    SKIFF_ASSIGN_OR_RETURN(std::string piece, packer.Next());
    if (piece.empty()) return absl::OkStatus();
    channel->Send(std::move(piece));
  }
  return absl::UnavailableError("the node is stopping");
}

// The mount is detached at once, and ends when the descriptor is closed.
absl::StatusOr<UniqueFd> OpenSizedVolumeData(const std::string& dir) {
  std::string mount_point = dir + ".export-XXXXXX";
  if (mkdtemp(mount_point.data()) == nullptr) return ErrnoStatus(errno, "create " + mount_point);
  const absl::StatusOr<std::string> data = MountSizedVolume(dir, 0, mount_point);
  UniqueFd fd(data.ok() ? open(data->c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1);
  const int error = errno;
  umount2(mount_point.c_str(), MNT_DETACH);
  rmdir(mount_point.c_str());
  SKIFF_RETURN_IF_ERROR(data.status());
  if (!fd.valid()) return ErrnoStatus(error, *data);
  return fd;
}

absl::Status SendVolume(const ContainerExport& request, ExportChannel* channel) {
  if (!api::IsLocalPathHandle(request.layer)) {
    return absl::InvalidArgumentError("the volume's handle does not have the form pvc-UID");
  }
  const bool sized = request.container == kExportSizedVolume;
  std::string dir = absl::StrCat(request.local_path_dir, "/", request.layer);
  if (access((sized ? dir + "/disk.img" : dir).c_str(), F_OK) != 0) {
    return errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, dir);
  }
  // A copy of the image file would be torn while it is mounted, so its files are read instead.
  UniqueFd data;
  if (sized) {
    SKIFF_ASSIGN_OR_RETURN(data, OpenSizedVolumeData(dir));
    dir = absl::StrCat("/proc/self/fd/", data.get());
  }
  return SendTree(dir, {.source = runtime::PackOptions::Source::kVolume}, request, channel);
}

absl::Status SendLoadedImages(const ContainerExport& request, ExportChannel* channel) {
  const runtime::ImageStore* const store = request.images;
  if (request.layer.empty()) {
    const auto list = store == nullptr ? std::string("[]") : DescribeLoadedImages(*store);
    if (list.ok()) channel->Send(*list);
    return list.status();
  }
  if (store != nullptr && IsSha256Digest(request.layer)) {
    SKIFF_RETURN_IF_ERROR(SendTree(store->LayerPath(request.layer), {}, request, channel));
    // The packer skips files that vanish.
    if (store->HasLayer(request.layer)) return absl::OkStatus();
  }
  return absl::NotFoundError("the node has no image layer " + request.layer);
}

// Makes the image ID of the container's status resolve from now on, wherever the image's names
// move.
absl::Status HoldImage(const ContainerExport& request, const std::string& id,
                       const std::string& config) {
  const std::string name = absl::StrCat(runtime::kHeldImagePrefix, runtime::DigestHex(id));
  const auto resolves = [&](const std::string& reference) {
    return request.images->Find(reference).value_or(runtime::Image()).id == id;
  };
  runtime::NewImage held;
  if (absl::StrContains(request.image_id, '@') && !resolves(request.image_id)) {
    held.aliases = {request.image_id};
  }
  if (held.aliases.empty() && resolves(name)) return absl::OkStatus();
  const runtime::Image image = request.images->Find(id).value_or(runtime::Image());
  held.config = config;
  held.names = {name};
  held.pulled = image.pulled;
  held.credential_keys.assign(image.credential_keys.begin(), image.credential_keys.end());
  SKIFF_ASSIGN_OR_RETURN(const auto store, runtime::ImageStore::Open(request.images->dir()));
  SKIFF_ASSIGN_OR_RETURN(const auto staging, store->NewStaging());
  return store->Commit(*staging, {held}).status();
}

absl::Status SendExport(const ContainerExport& request, ExportChannel* channel) {
  if (!request.local_path_dir.empty()) {
    return request.container == kExportImages ? SendLoadedImages(request, channel)
                                              : SendVolume(request, channel);
  }
  const auto find = [&] { return request.runtime->FilesOf(request.pod_uid, request.container); };
  SKIFF_ASSIGN_OR_RETURN(const runtime::ContainerChanges files, find());
  SKIFF_ASSIGN_OR_RETURN(const std::string config, request.images->ReadConfig(files.image_id));
  if (request.layer == kExportChanges) {
    SKIFF_RETURN_IF_ERROR(Annotate(HoldImage(request, files.image_id, config), "keep its image"));
    SKIFF_RETURN_IF_ERROR(SendTree(files.changes_dir, {.keep_holes = true}, request, channel));
  } else if (request.layer.empty()) {
    channel->Send(absl::StrCat(config.size(), "\n", config));
    SKIFF_RETURN_IF_ERROR(SendTree(files.changes_dir, {.limit_holes = true}, request, channel));
  } else {
    if (!IsSha256Digest(request.layer) || !absl::StrContains(config, request.layer)) {
      return absl::NotFoundError(absl::StrCat("its image has no layer ", request.layer));
    }
    SKIFF_RETURN_IF_ERROR(SendTree(request.images->LayerPath(request.layer), {}, request, channel));
  }
  // The packer skips files that vanish, as all do when the runtime discards the directory.
  const auto after = find();
  if (after.ok() && after->changes_dir == files.changes_dir) return absl::OkStatus();
  return absl::FailedPreconditionError("it ended or restarted while its files were read");
}

std::string SessionFrameOf(char type, absl::string_view payload) {
  std::string frame(1, type);
  for (const int shift : {24, 16, 8, 0})
    frame.push_back(static_cast<char>(payload.size() >> shift));
  return frame.append(payload.data(), payload.size());
}

}  // namespace

ProcessSink InSessionFrames(ProcessSink sink) {
  ProcessSink framed;
  const auto total = std::make_shared<size_t>(0);
  framed.on_output = [send = sink.on_output, total](Output from, const std::string& data) {
    *total += data.size();
    send(from, SessionFrameOf(kFrameData, data));
  };
  framed.on_end = [sink = std::move(sink), total](const absl::StatusOr<int>& end) {
    const int error = absl::IsInvalidArgument(end.status()) ? EINVAL : EIO;
    const std::string why = absl::StrCat(error, " ", end.status().message().substr(0, 4096));
    sink.on_output(Output::kStdout, end.ok() ? SessionFrameOf(kFrameOk, absl::StrCat(*total))
                                             : SessionFrameOf(kFrameFailure, why));
    sink.on_end(0);
  };
  return framed;
}

absl::StatusOr<std::string> DescribeLoadedImages(const runtime::ImageStore& store) {
  using api::JsonValue;
  JsonValue list = JsonValue::Array();
  for (const runtime::Image& image : store.List()) {
    if (image.pulled) continue;
    SKIFF_ASSIGN_OR_RETURN(const std::string config, store.ReadConfig(image.id));
    SKIFF_ASSIGN_OR_RETURN(const runtime::ImageLayers layers,
                           runtime::ParseImageLayers(config, image.layer_dirs.size()));
    const std::string& name = image.references.empty() ? image.id : image.references.front();
    JsonValue& entry = list.items().emplace_back(JsonValue::Object());
    entry.Member("config") = JsonValue::String(config);
    entry.Member("layers") = JsonValue::String(absl::StrJoin(layers.diff_ids, " "));
    entry.Member("names") = JsonValue::String(absl::StrJoin(image.references, " "));
    entry.Member("aliases") = JsonValue::String(absl::StrJoin(image.digests, " "));
    entry.Member("digest") = JsonValue::String(store.Find(name).value_or(image).repository_digest);
  }
  return list.ToString();
}

void RunContainerExport(const ContainerExport& request, ProcessSink sink, ProcessStarted started) {
  const auto channel = std::make_shared<ExportChannel>(request.reply_on, std::move(sink));
  request.reply_on->Post([channel, started = std::move(started)]() mutable {
    std::move(started)(std::make_unique<ExportStream>(channel));
  });
  channel->End(SendExport(request, channel.get()));
}

}  // namespace skiff::node
