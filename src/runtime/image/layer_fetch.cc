#include "runtime/image/layer_fetch.h"

#include <sys/statvfs.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/status.h"
#include "base/uv_executor.h"

namespace skiff::runtime {
namespace {

constexpr size_t kParallelLayers = 3;
// A layer may expand to the larger of these. Real ones expand about threefold, gzip bombs a
// thousandfold.
constexpr int64_t kAlwaysAllowedBytes = int64_t{1} << 30;
constexpr int64_t kMaxExpansion = 100;
// A pull leaves this much, or a twentieth of a small disk, to the API store and to running pods.
constexpr uint64_t kDiskReserveBytes = 256 << 20;

absl::Status FetchLayer(RegistrySession* session, const LayerToFetch& layer, const Staging& staging,
                        const PullProgress& progress, http::Cancellation* parent) {
  http::Cancellation cancellation(parent);
  ByteQueue queue;
  LayerProgress state{layer.blob.digest, 0, layer.blob.size, false};
  const TarProgress guard = [&](int64_t bytes) {
    if (cancellation.cancelled()) return absl::CancelledError("the pull was cancelled");
    if (bytes <= kAlwaysAllowedBytes || bytes / kMaxExpansion <= layer.blob.size) {
      return CheckDiskReserve(staging.path());
    }
    return absl::OutOfRangeError(absl::StrCat(
        "its ", layer.blob.size, " bytes expand to more than 1 GiB and more than ", kMaxExpansion,
        " times their size, like a decompression bomb; load a trusted image from a file"));
  };
  absl::Status downloaded;
  absl::Status unpacked;
  {
    ThreadPool thread(1);
    thread.Run([&] {
      const auto sink = [&](absl::string_view bytes) {
        queue.Write(bytes);
        state.received_bytes += static_cast<int64_t>(bytes.size());
        if (progress) progress(state);
      };
      downloaded = session->GetBlob(layer.blob, sink, &cancellation);
      queue.Close(downloaded);
    });
    unpacked = staging.AddLayer(layer.diff_id, queue.AsSource(), guard);
    queue.Abandon();
    // Malformed content is read to its end, for a digest mismatch would be the cause to report.
    if (!unpacked.ok() && !absl::IsInvalidArgument(unpacked)) cancellation.Cancel();
  }
  if (!absl::IsCancelled(downloaded) || unpacked.ok()) SKIFF_RETURN_IF_ERROR(downloaded);
  SKIFF_RETURN_IF_ERROR(unpacked);
  state.complete = true;
  if (progress) progress(state);
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckDiskReserve(const std::string& dir) {
  struct statvfs disk {};
  if (statvfs(dir.c_str(), &disk) != 0) return absl::OkStatus();
  const uint64_t reserve =
      std::min<uint64_t>(kDiskReserveBytes, disk.f_blocks * disk.f_frsize / 20);
  if (disk.f_bavail * disk.f_frsize >= reserve && disk.f_favail >= disk.f_files / 100) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(absl::StrCat(
      "no space left on device: less than ", reserve >> 20,
      " MiB or 1% of the inodes are free; free some space, or run `skiff image prune`"));
}

PullProgress SummarizedProgress(absl::Duration interval,
                                std::function<void(const std::string&)> report) {
  struct Totals {
    Mutex mutex;
    std::map<std::string, LayerProgress> layers;
    absl::Duration reported = SystemClock().Monotonic();
  };
  return [totals = std::make_shared<Totals>(), interval,
          report = std::move(report)](const LayerProgress& layer) {
    const MutexLock lock(&totals->mutex);
    totals->layers[layer.digest] = layer;
    const absl::Duration now = SystemClock().Monotonic();
    if (now - totals->reported < interval) return;
    totals->reported = now;
    double received = 0;
    double total = 0;
    for (const auto& [digest, each] : totals->layers) {
      received += static_cast<double>(each.received_bytes) / (1 << 20);
      total += static_cast<double>(each.total_bytes) / (1 << 20);
    }
    report(absl::StrFormat("downloaded %.1f of %.1f MiB", received, total));
  };
}

absl::Status FetchLayers(RegistrySession* session, std::vector<LayerToFetch> layers,
                         const Staging& staging, const PullProgress& progress,
                         http::Cancellation* cancellation) {
  if (layers.empty()) return absl::OkStatus();
  // The largest layer takes longest, so it starts first.
  std::stable_sort(layers.begin(), layers.end(),
                   [](const auto& a, const auto& b) { return a.blob.size > b.blob.size; });
  http::Cancellation all(cancellation);
  Mutex mutex;
  absl::Status first_error;
  {
    ThreadPool threads(static_cast<int>(std::min(kParallelLayers, layers.size())));
    for (const LayerToFetch& layer : layers) {
      threads.Run([&, &layer = layer] {
        const absl::Status status = FetchLayer(session, layer, staging, progress, &all);
        if (status.ok()) return;
        const MutexLock lock(&mutex);
        first_error.Update(Annotate(status, "layer " + layer.blob.digest.substr(0, 19)));
        all.Cancel();
      });
    }
  }
  return first_error;
}

}  // namespace skiff::runtime
