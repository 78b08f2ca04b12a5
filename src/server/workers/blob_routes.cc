#include "server/workers/blob_routes.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/run_data.h"

namespace skiff::server {
namespace {

bool PodTakesBlob(const store::Snapshot& state, const api::Object& pod, absl::string_view id) {
  const auto names_it = [id](const api::Object& object) {
    return absl::c_linear_search(client::BlobsNamedBy(object), id);
  };
  return names_it(pod) ||
         absl::c_any_of(client::RunSourceNames(pod.meta()), [&](const std::string& name) {
           const api::ObjectPtr source = state.Get(
               store::Key(api::ResourceOf<corev1::Secret>(), pod.meta().namespace_(), name));
           return source != nullptr && names_it(*source);
         });
}

}  // namespace

absl::Status AuthorizeNodeBlobRequest(const store::Snapshot& state, const std::string& node,
                                      const http::Request& request) {
  const absl::string_view operation = request.Query(blobs::kBlobOperationParameter);
  // The random name of an upload shows that its beginning was authorized.
  for (const absl::string_view open : {"write", "finish", "end", "named"}) {
    if (operation == open) return absl::OkStatus();
  }
  const absl::string_view name_space = request.Query("namespace");
  bool allowed = false;
  const auto look = [&](absl::string_view /*key*/, const api::ObjectPtr& pod) {
    if (pod->As<corev1::Pod>().spec().node_name() != node ||
        !pod->meta().annotations().contains(client::kRunDataAnnotation)) {
      return true;
    }
    allowed = operation != "read" || PodTakesBlob(state, *pod, request.Query("id"));
    return !allowed;
  };
  if (!name_space.empty()) {
    state.Scan(store::Prefix(api::ResourceOf<corev1::Pod>(), name_space), "", look);
  }
  if (allowed) return absl::OkStatus();
  return absl::PermissionDeniedError(absl::StrCat("node \"", node, "\" has no pod in namespace \"",
                                                  name_space, "\" that needs this blob"));
}

BlobRoutes::BlobRoutes(std::shared_ptr<blobs::BlobService> service) {
  if (service != nullptr) endpoint_ = std::make_unique<blobs::BlobEndpoint>(std::move(service));
}

bool BlobRoutes::Serve(const apiserver::http::RoutedRequest& request) {
  const apiserver::http::RequestInfo& info = request.info;
  const http::Request& asked = request.exchange->request();
  if (info.resource != "secrets" || !info.group.empty() ||
      !asked.HasQuery(blobs::kBlobOperationParameter)) {
    return false;
  }
  // With a name or a selector, the right to one Secret would pass for the right to all. A node may
  // list and create some Secrets, and has a route of its own.
  if ((info.verb != "create" && info.verb != "list") || info.name_space.empty() ||
      !info.name.empty() || asked.HasQuery("fieldSelector") || asked.HasQuery("labelSelector") ||
      asked.HasQuery("dryRun") || absl::c_linear_search(request.user->groups, "system:nodes")) {
    request.exchange->Send(blobs::BlobEndpoint::ResponseOf(absl::PermissionDeniedError(
        "a request for blobs must be a user's plain create or list of a namespace's Secrets")));
    return true;
  }
  Run(blobs::BlobCaller::kUser, std::string(info.name_space), request.exchange, request.loop);
  return true;
}

void BlobRoutes::ServeInternal(blobs::BlobCaller caller,
                               const std::shared_ptr<http::Exchange>& exchange, Executor* loop) {
  Run(caller, std::string(exchange->request().Query("namespace")), exchange, loop);
}

void BlobRoutes::Run(blobs::BlobCaller caller, std::string name_space,
                     std::shared_ptr<http::Exchange> exchange, Executor* loop) {
  auto pass = std::make_unique<Gate::Pass>(&gate_);
  if (!pass->entered() || endpoint_ == nullptr) {
    return exchange->Send(blobs::BlobEndpoint::ResponseOf(
        pass->entered() ? absl::UnimplementedError("several members in one process store no blobs")
                        : absl::UnavailableError("the server is stopping")));
  }
  Executor::Task work = [this, caller, name_space = std::move(name_space), exchange, loop,
                         pass = std::move(pass)]() mutable {
    http::Response response = endpoint_->Handle(caller, name_space, exchange->request());
    loop->Post([exchange = std::move(exchange), response = std::move(response)]() mutable {
      exchange->Send(std::move(response));
    });
  };
  if ((caller == blobs::BlobCaller::kMember ? member_pool_ : pool_).TryRun(&work)) return;
  exchange->Send(
      blobs::BlobEndpoint::ResponseOf(absl::UnavailableError("the server cannot start a thread")));
}

void BlobRoutes::Stop() {
  gate_.Shut();
  gate_.AwaitEmpty();
  endpoint_.reset();
}

}  // namespace skiff::server
