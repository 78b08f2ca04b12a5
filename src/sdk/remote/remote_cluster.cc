#include "sdk/remote/remote_cluster.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "blobs/remote_blob_store.h"
#include "sdk/objects/publish_metric.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/sandboxes/cluster_link.h"
#include "sdk/transport/api_request.h"

namespace skiff::sdk {

absl::StatusOr<std::unique_ptr<RemoteCluster>> RemoteCluster::Open(client::RestConfig config,
                                                                   ApiConnectionOptions options) {
  std::unique_ptr<RemoteCluster> cluster(new RemoteCluster(std::move(config), std::move(options)));
  SKIFF_RETURN_IF_ERROR(
      cluster->Enter([&](RemoteSession& session) { return cluster->Identify(session); }));
  return cluster;
}

absl::Status RemoteCluster::Identify(RemoteSession& session) {
  // Unlike /version, discovery needs valid credentials.
  SKIFF_RETURN_IF_ERROR(session.objects.Resolve("pods").status());
  auto version = session.connection->GetJson("/version?skiffFeatures=true");
  if (absl::IsPermissionDenied(version.status()) || absl::IsNotFound(version.status())) {
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(version.status());
  for (const api::JsonValue& feature : version->Member("skiffFeatures").items()) {
    if (feature.text() == "run") target_ = RunTarget::kSkiff;
    if (feature.text() == "blobs") knows_blobs_ = true;
  }
  return absl::OkStatus();
}

absl::StatusOr<RemoteSession*> RemoteCluster::Session() {
  RemoteSession* current = session_.load();
  if (current != nullptr && !current->inherited()) return current;
  if (closed_) return ConnectionClosedError();
  ReserveStandardDescriptors();
  SKIFF_RETURN_IF_ERROR(CheckEventLoopCanStart());
  SKIFF_ASSIGN_OR_RETURN(auto connection, ApiConnection::Open(config_, options_));
  if (current != nullptr) connection->InheritCredentials(*current->connection);
  auto opened = std::make_unique<RemoteSession>(std::move(connection));
  if (!session_.compare_exchange_strong(current, opened.get())) return current;
  if (closed_) opened->Close();  // Close may have found the inherited session.
  return opened.release();
}

absl::Status RemoteCluster::Close(bool /*stop_pods*/) {
  const RemoteSession* before = session_.load();
  if (before != nullptr && !before->inherited() && before->loop.InLoop()) {
    return absl::FailedPreconditionError("a callback of the cluster must not close it");
  }
  closed_ = true;
  RemoteSession* session = session_.load();
  if (session != nullptr && !session->inherited()) {
    const WithoutWriteSignals guard;
    session->Close();
  }
  return absl::OkStatus();
}

absl::Status RemoteCluster::WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) {
  return Enter([&](RemoteSession& session) {
    return call({assumed_, session.objects, &session.client, &session.nodes, &session.loop,
                 session.streams, target_, /*connected=*/true, knows_blobs_});
  });
}

absl::StatusOr<std::shared_ptr<blobs::BlobStore>> RemoteCluster::Blobs() {
  return Enter([&](RemoteSession& session) -> absl::StatusOr<std::shared_ptr<blobs::BlobStore>> {
    if (!knows_blobs_) {
      return absl::UnimplementedError("the cluster stores no blobs: it is not a current Skiff");
    }
    const auto send =
        [gate = session.gate, connection = session.connection.get()](
            const blobs::BlobRequest& request) -> absl::StatusOr<http::ClientResponse> {
      const Gate::Pass pass(gate.get());
      if (!pass.entered()) return absl::CancelledError(ConnectionClosedError().message());
      SKIFF_ASSIGN_OR_RETURN(const std::string name_space, PathSegment(request.name_space));
      return connection->Send(
          {.method = request.method,
           .path = absl::StrCat("/api/v1/namespaces", name_space, "/secrets", request.query),
           .content_type = "application/octet-stream",
           .borrowed_body = request.body});
    };
    return blobs::ConnectBlobStore(send, /*patience=*/absl::Seconds(30));
  });
}

absl::StatusOr<ApiResponse> RemoteCluster::Request(const ApiRequest& request) {
  return Enter([&](RemoteSession& session) -> absl::StatusOr<ApiResponse> {
    SKIFF_ASSIGN_OR_RETURN(const ApiCall call, CallOfRequest(request));
    SKIFF_ASSIGN_OR_RETURN(http::ClientResponse response, session.connection->Send(call));
    return ApiResponse{response.status, response.Header("Content-Type"), std::move(response.body)};
  });
}

absl::StatusOr<std::unique_ptr<ObjectClient>> RemoteCluster::As(const User& user) {
  if (user.name.empty()) return absl::InvalidArgumentError("the user has no name");
  return absl::UnimplementedError(
      "a connection cannot act as another user: set \"as\" in the user of its kubeconfig");
}

absl::StatusOr<std::string> RemoteCluster::Patch(const ObjectRef& object, const std::string& patch,
                                                 PatchType type) {
  return Enter([&](RemoteSession& session) { return session.objects.Patch(object, patch, type); });
}

absl::Status RemoteCluster::Scale(const ObjectRef& object, int32_t replicas) {
  return Enter([&](RemoteSession& session) { return session.objects.Scale(object, replicas); });
}

absl::Status RemoteCluster::PublishMetric(const PublishedMetric& metric) {
  return Enter([&](RemoteSession& session) {
    if (target_ == RunTarget::kKubernetes) {
      return absl::UnimplementedError("only a current Skiff serves published metrics");
    }
    return StoreMetric(metric, &session.objects, &session.client, &session.loop);
  });
}

absl::StatusOr<api::JsonValue> RemoteCluster::QueueReport(const std::string& name_space,
                                                          const std::string& queue,
                                                          const std::string& job) {
  return Enter([&](RemoteSession& session) -> absl::StatusOr<api::JsonValue> {
    SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* jobs, session.objects.Resolve("jobs.batch"));
    SKIFF_ASSIGN_OR_RETURN(const std::string path, CollectionPath(*jobs, name_space));
    const std::string query =
        EncodeQuery({{"skiffQueue", queue}, {"skiffJob", job}, {"limit", "1"}});
    SKIFF_ASSIGN_OR_RETURN(api::JsonValue report, session.connection->GetJson(path + query));
    if (report.TextOf("kind") == "QueueStatus") return report;
    // Other servers ignore the parameters.
    return absl::UnimplementedError(
        absl::StrCat("the cluster at ", config_.server,
                     " has no queues: they need Skiff's controller, in a version that has it"));
  });
}

absl::Status RemoteCluster::CheckHasQueues(const std::string& name_space) {
  const absl::Status status = QueueReport(name_space, "any", "").status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::StatusOr<std::string> RemoteCluster::SaveContainerImage(const ContainerImageQuery& query) {
  return Enter([&](RemoteSession& session) -> absl::StatusOr<std::string> {
    ContainerImageQuery of_pod = query;
    if (absl::StrContains(query.pod, '/')) {
      SKIFF_ASSIGN_OR_RETURN(
          const api::ObjectPtr pod,
          FindTargetPod(session.objects, query.name_space, query.pod, query.container));
      of_pod.pod = pod->meta().name();
    }
    return session.images.SaveContainer(of_pod);
  });
}

absl::StatusOr<std::unique_ptr<Subscription>> RemoteCluster::StartImageBuild(
    const ImageDefinition& definition, const ImageBuildOptions& options,
    std::function<void(absl::StatusOr<std::string>)> on_end) {
  if (on_end == nullptr) return absl::InvalidArgumentError("on_end: want a function");
  const auto reference = std::make_shared<std::string>();
  const auto report = [reference, on_end = std::move(on_end)](const absl::Status& status) {
    on_end(status.ok() ? absl::StatusOr<std::string>(*reference) : status);
  };
  return Enter([&](RemoteSession& session) {
    return session.streams.Open(report, [&](const OpenStreams::OnEnd& end) {
      return session.images.StartBuild(definition, options,
                                       [reference, end](const absl::StatusOr<std::string>& built) {
                                         *reference = built.value_or("");
                                         end(built.status());
                                       });
    });
  });
}

absl::StatusOr<std::string> RemoteCluster::BuildImage(const ImageDefinition& definition,
                                                      const ImageBuildOptions& options,
                                                      absl::Duration timeout) {
  Mutex mutex;
  CondVar ended;
  std::optional<absl::StatusOr<std::string>> result;
  SKIFF_ASSIGN_OR_RETURN(
      const std::unique_ptr<Subscription> build,
      StartImageBuild(definition, options, [&](absl::StatusOr<std::string> built) {
        const MutexLock lock(&mutex);
        result = std::move(built);
        ended.NotifyAll();
      }));
  const MutexLock lock(&mutex);
  if (ended.AwaitFor(&mutex, timeout, [&] { return result.has_value(); })) return *result;
  return absl::DeadlineExceededError("timed out building the image");
}

absl::StatusOr<std::unique_ptr<Sandbox>> RemoteCluster::CreateSandbox(
    const SandboxOptions& options) {
  return Enter([&](RemoteSession& session) -> absl::StatusOr<std::unique_ptr<Sandbox>> {
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue version, session.connection->GetJson("/version"));
    if (!options.files.empty()) SKIFF_RETURN_IF_ERROR(Blobs().status());
    return StartSandbox(this, session.objects, options, version.TextOf("gitCommit") != "skiff");
  });
}

absl::StatusOr<std::unique_ptr<Sandbox>> RemoteCluster::FindSandbox(const std::string& name,
                                                                    const std::string& name_space,
                                                                    absl::Duration timeout) {
  return Enter([&](RemoteSession& session) {
    const auto enter = [this](absl::FunctionRef<absl::Status()> call) {
      return Enter([&](RemoteSession&) { return call(); });
    };
    return OpenSandbox({session.gate, enter, this, &session.objects, &session.nodes,
                        &session.sandbox_sessions, /*connected=*/true},
                       {"pods", name_space, name}, timeout);
  });
}

}  // namespace skiff::sdk
