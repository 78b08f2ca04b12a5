#include "images/container_snapshot.h"

#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "images/stream_reader.h"

namespace skiff::images {
namespace {

constexpr size_t kMostConfigBytes = 16 << 20;

absl::StatusOr<std::unique_ptr<StreamReader>> OpenExport(const ImageTask& task,
                                                         const corev1::Pod& pod,
                                                         const std::string& container,
                                                         const std::string& layer) {
  const std::string& node_name = pod.spec().node_name();
  if (node_name.empty()) return absl::FailedPreconditionError("it has not started");
  client::NodeApi* const node = task.nodes->Find(node_name);
  if (node == nullptr) {
    return absl::UnavailableError(absl::StrCat("node ", node_name, " cannot be reached"));
  }
  auto reader = std::make_unique<StreamReader>(task.loop, task.cancellation);
  const std::shared_ptr<StreamReader::Feed> feed = reader->feed();
  ProcessSink sink;
  sink.on_output = [feed](Output, std::string data) { feed->Push(std::move(data)); };
  sink.on_end = [feed](const absl::StatusOr<int>& end) { feed->End(end.status()); };
  node->ExportContainer(pod.metadata().namespace_(), pod.metadata().name(), container, layer,
                        task.loop, std::move(sink),
                        [feed](absl::StatusOr<std::unique_ptr<ProcessStream>> opened) {
                          if (!opened.ok()) return feed->End(opened.status());
                          const std::shared_ptr<ProcessStream> stream = *std::move(opened);
                          feed->Attach([stream](bool paused) { stream->PauseOutput(paused); });
                        });
  return reader;
}

absl::StatusOr<sdk::ImageConfig> ReadExportedConfig(StreamReader* reader) {
  SKIFF_ASSIGN_OR_RETURN(const std::string line, reader->ReadLine(20));
  size_t size = 0;
  if (!absl::SimpleAtoi(line, &size) || size > kMostConfigBytes) {
    return absl::DataLossError("the node sent no image config");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string json, reader->ReadExactly(size));
  return sdk::ImageConfig::Parse(json);
}

}  // namespace

absl::StatusOr<std::string> SnapshotContainer(const ImageTask& task, const corev1::Pod& pod,
                                              const std::string& container,
                                              const std::string& description,
                                              const sdk::ImageNaming& naming,
                                              const std::function<void(sdk::ImageConfig*)>& edit) {
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<runtime::Staging> staging,
                         task.store()->NewStaging());
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<StreamReader> reader,
                         OpenExport(task, pod, container, ""));
  SKIFF_ASSIGN_OR_RETURN(sdk::ImageConfig config, ReadExportedConfig(reader.get()));
  SKIFF_ASSIGN_OR_RETURN(const std::string changes, staging->AddNewLayer(reader->AsSource()));
  // A layer that only the worker has pulled arrives repacked. It is stored under the digest of what
  // arrived, so that a worker cannot choose the content of another image's layer.
  for (std::string& diff_id : config.diff_ids()) {
    if (task.store()->HasLayer(diff_id)) continue;
    SKIFF_ASSIGN_OR_RETURN(reader, OpenExport(task, pod, container, diff_id));
    SKIFF_ASSIGN_OR_RETURN(diff_id, staging->AddNewLayer(reader->AsSource()));
  }
  config.AddStep(description, changes);
  if (edit) edit(&config);
  return config.Commit(task.store(), *staging, naming);
}

absl::StatusOr<std::string> ExportContainerChanges(const ImageTask& task, const corev1::Pod& pod,
                                                   const std::string& container,
                                                   const runtime::Staging& staging,
                                                   const runtime::EntryFilter& filter) {
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<StreamReader> reader,
                         OpenExport(task, pod, container, ""));
  SKIFF_RETURN_IF_ERROR(ReadExportedConfig(reader.get()).status());
  return staging.AddNewLayer(reader->AsSource(), filter);
}

}  // namespace skiff::images
