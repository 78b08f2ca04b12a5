#include "operations/backups/image_holders.h"

#include "api/conditions.h"
#include "apiserver/auth/node_identity.h"
#include "base/elastic_pool.h"
#include "client/remote/server_pool.h"
#include "client/remote/worker_protocol.h"
#include "loops/await.h"
#include "node/containers/container_export.h"
#include "operations/backups/backup_files.h"
#include "operations/backups/backup_inventory.h"
#include "runtime/image/layer_transfer.h"
#include "server/control_plane/control_plane.h"
#include "server/control_plane/server_leases.h"
#include "server/workers/cluster_nodes.h"
#include "store/member_note.h"

namespace skiff::operations {
namespace {

constexpr absl::Duration kImageHolderTimeout = absl::Seconds(30);

// Turns a server's response into a ByteSource, so that the layer needs no space on this machine.
class ServerLayerReader {
 public:
  ServerLayerReader(http::ClientRequest request, http::Cancellation* cancellation) {
    Executor::Task task = [this, request = std::move(request), cancellation] {
      queue_.Close(Download(request, cancellation));
    };
    if (!thread_.TryRun(&task)) queue_.Close(absl::ResourceExhaustedError("cannot start a thread"));
  }
  ~ServerLayerReader() { queue_.Abandon(); }

  absl::StatusOr<absl::string_view> Read() { return queue_.AsSource()(); }

 private:
  absl::Status Download(const http::ClientRequest& request, http::Cancellation* cancellation) {
    std::string held;  // The last bytes, which may be the end mark.
    http::BodyStream stream;
    stream.on_data = [&](absl::string_view data) {
      absl::StrAppend(&held, data);
      if (held.size() <= runtime::kPackedLayerEnd.size()) return true;
      const size_t bytes = held.size() - runtime::kPackedLayerEnd.size();
      const bool taken = queue_.Write({held.data(), bytes});
      held.erase(0, bytes);
      return taken;
    };
    SKIFF_ASSIGN_OR_RETURN(const auto response, http::Client().Do(request, stream, cancellation));
    SKIFF_RETURN_IF_ERROR(client::StatusOfResponse(response));
    return held == runtime::kPackedLayerEnd ? absl::OkStatus()
                                            : absl::DataLossError("a layer was cut off");
  }

  runtime::ByteQueue queue_;
  ElasticPool thread_{1};
};

ImageHolder LocalImageHolder(const runtime::ImageStore* store) {
  const auto open = [store](const ImageHolder::Layer& layer) -> runtime::ByteSource {
    return [store, id = layer.diff_id, tar = runtime::PackTree(store->LayerPath(layer.diff_id))] {
      absl::StatusOr<absl::string_view> piece = tar();
      // The packer skips files that vanish.
      if (piece.ok() && piece->empty() && !store->HasLayer(id)) {
        piece = absl::AbortedError("it was removed while it was copied");
      }
      return piece;
    };
  };
  return {"this server", "", node::DescribeLoadedImages(*store), open};
}

absl::StatusOr<std::string> ListImagesOfServer(const BackupJob& job, const std::string& address,
                                               ImageHolder* holder) {
  if (address.empty())
    return absl::UnavailableError("this server cannot reach its --listen address");
  const TlsIdentity& authority = job.sources.api_authority;
  http::ClientTls tls;
  tls.ca_pem = authority.certificate_pem;
  SKIFF_ASSIGN_OR_RETURN(
      tls.identity,
      IssueCertificate(authority, {.common_name = client::kMemberKubeletName}, absl::UnixEpoch()));
  const auto request = [address, tls](const std::string& query) {
    http::ClientRequest out = client::RequestToServer(address, client::kImageRoute + query, tls);
    out.stall_timeout = kImageHolderTimeout;
    return out;
  };
  holder->open_layer = [&job, request](const ImageHolder::Layer& layer) -> runtime::ByteSource {
    const auto reader = std::make_shared<ServerLayerReader>(
        request(absl::StrCat("?reference=", layer.image_id, "&layer=", layer.index)),
        job.cancellation);
    return [reader] { return reader->Read(); };
  };
  SKIFF_ASSIGN_OR_RETURN(auto response,
                         http::Client().Do(request("?list=1"), {}, job.cancellation));
  if (response.status == 404) return absl::UnimplementedError("its version of Skiff is too old");
  SKIFF_RETURN_IF_ERROR(client::StatusOfResponse(response));
  return std::move(response.body);
}

absl::StatusOr<std::string> ListImagesOfWorker(const BackupJob& job, const corev1::Node& worker) {
  // Each machine that is off would delay the backup by a connection timeout.
  const auto* ready = api::FindCondition(worker.status().conditions(), "Ready");
  if (ready == nullptr || ready->status() == "Unknown") {
    return absl::UnavailableError("it cannot be reached");
  }
  auto list =
      ReadWholeSource(ExportFromNode(job, worker.metadata().name(), node::kExportImages, ""));
  if (!absl::IsInvalidArgument(list.status())) return list;
  return absl::UnimplementedError("its version of Skiff is too old");
}

}  // namespace

absl::StatusOr<std::vector<ImageHolder>> FindImageHolders(const BackupJob& job) {
  std::vector<ImageHolder> out = {LocalImageHolder(job.sources.images)};
  SKIFF_RETURN_IF_ERROR(out.front().images.status());
  const auto read_status = [&](client::Callback<store::StoreStatus> done) {
    job.sources.control_plane->store().Status(std::move(done));
  };
  SKIFF_ASSIGN_OR_RETURN(const auto status, Await<store::StoreStatus>(nullptr, read_status));
  auto addresses = server::PublishedServerAddresses(job.state);
  for (const store::MemberStatus& member : status.members) {
    const std::string name = store::MemberName(member.note);
    const bool never_started = !member.voter && !addresses.contains(name);
    if (member.id == status.id || never_started) continue;
    ImageHolder& holder = out.emplace_back();
    holder.name = "server " + name;
    // Servers on two machines can have the same loopback address.
    const bool is_own = addresses[name] == addresses[job.id.member];
    holder.images = ListImagesOfServer(job, is_own ? "" : addresses[name], &holder);
  }
  ForEachStored<corev1::Node>(job.state, [&](const std::string&, const corev1::Node& worker) {
    if (!worker.metadata().annotations().contains(apiserver::kNodeKeyAnnotation)) return;
    const std::string& name = worker.metadata().name();
    const auto open = [&job, name](const ImageHolder::Layer& layer) {
      return ExportFromNode(job, name, node::kExportImages, layer.diff_id);
    };
    out.push_back({"worker " + name, name, ListImagesOfWorker(job, worker), open});
  });
  return out;
}

}  // namespace skiff::operations
