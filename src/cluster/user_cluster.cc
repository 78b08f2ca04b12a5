// Cluster::As: the cluster as one user reaches it. Each call needs the RBAC rights of the
// corresponding HTTP requests, and admission sees that user. Calls that have no such request, such
// as faults and membership changes, are denied; the user may only read and advance the clock.
//
// A wait or a stream is authorized once, and then belongs to the cluster, which ends it on Close.
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cluster/local_cluster.h"
#include "sdk/images/image_config.h"
#include "sdk/images/image_definition.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/sandboxes/pod_sandbox.h"
#include "sdk/transport/user_blobs.h"
#include "sdk/transport/user_client.h"

namespace skiff::cluster {

class LocalCluster::Acting final
    : public ProcessBound,
      public sdk::ObjectCalls<LocalCluster::Acting, sdk::WorkloadCalls> {
 public:
  Acting(LocalCluster* cluster, apiserver::UserPtr user,
         std::shared_ptr<const apiserver::Authorizer> authorizer)
      : state_(std::make_shared<State>(cluster, std::move(user), std::move(authorizer))) {}

  absl::StatusOr<std::string> Patch(const ObjectRef& object, const std::string& patch,
                                    PatchType type) override {
    return Enter([&](State& state) -> absl::StatusOr<std::string> {
      SKIFF_RETURN_IF_ERROR(state.Authorize("patch", object));
      return state.Unchecked()->WorkloadCalls::Patch(object, patch, type);
    });
  }
  absl::Status Scale(const ObjectRef& object, int32_t replicas) override {
    return Enter([&](State& state) -> absl::Status {
      SKIFF_RETURN_IF_ERROR(state.Authorize("patch", object, "scale"));
      return state.Unchecked()->WorkloadCalls::Scale(object, replicas);
    });
  }
  absl::StatusOr<ApiResponse> Request(const ApiRequest& request) override {
    return Enter(
        [&](State& state) { return state.cluster->parts_.api.Request(request, state.user.get()); });
  }
  absl::StatusOr<std::shared_ptr<blobs::BlobStore>> Blobs() override {
    SKIFF_ASSIGN_OR_RETURN(auto store, Enter([](State& state) { return state.cluster->Blobs(); }));
    return std::make_shared<sdk::UserBlobs>(
        std::move(store), [state = state_](const char* verb, const std::string& name_space) {
          return state->Enter([&] { return state->Authorize(verb, {"secrets", name_space, ""}); });
        });
  }
  absl::Status PublishMetric(const PublishedMetric& metric) override {
    return Enter([&](State& state) {
      return sdk::StoreMetric(metric, &state.objects, &state.client, state.cluster->front());
    });
  }

  absl::Status Wait(const ObjectRef& object, const std::string& condition,
                    absl::Duration timeout) override {
    return Enter([&](State& state) -> absl::Status {
      SKIFF_RETURN_IF_ERROR(state.AuthorizeWait(object, timeout));
      return Explained(state.cluster->objects().Wait(object, condition, timeout), object, timeout);
    });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> Watch(
      const ListQuery& query, std::function<void(WatchEvent)> on_event,
      std::function<void(absl::Status)> on_end) override {
    return Enter([&](State& state) -> Stream {
      const std::string name = apiserver::SelectedName(query.field_selector);
      SKIFF_RETURN_IF_ERROR(state.Authorize("watch", {query.kind, query.name_space, name}));
      return state.cluster->Watch(query, std::move(on_event), std::move(on_end));
    });
  }

  absl::StatusOr<std::string> Logs(const LogQuery& query) override {
    return Enter([&](State& state) -> absl::StatusOr<std::string> {
      SKIFF_ASSIGN_OR_RETURN(const LogQuery allowed, state.AuthorizePod("get", "log", query));
      return state.cluster->Logs(allowed);
    });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> FollowLogs(
      const LogQuery& query, std::function<void(std::string)> on_data,
      std::function<void(absl::Status)> on_end) override {
    return Enter([&](State& state) -> Stream {
      SKIFF_ASSIGN_OR_RETURN(const LogQuery allowed, state.AuthorizePod("get", "log", query));
      return state.cluster->FollowLogs(allowed, std::move(on_data), std::move(on_end));
    });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> StartExec(
      const ExecQuery& query, std::function<void(bool, std::string)> on_output,
      std::function<void(absl::StatusOr<int>)> on_end) override {
    return Enter([&](State& state) -> Stream {
      SKIFF_ASSIGN_OR_RETURN(const ExecQuery allowed, state.AuthorizePod("create", "exec", query));
      return state.cluster->StartExec(allowed, std::move(on_output), std::move(on_end));
    });
  }

  absl::StatusOr<std::string> SaveContainerImage(const ContainerImageQuery& query) override {
    return Enter([&](State& state) { return state.SaveContainerImage(query); });
  }
  absl::StatusOr<std::string> BuildImage(const ImageDefinition& definition,
                                         const ImageBuildOptions& options,
                                         absl::Duration timeout) override {
    return Enter([&](State& state) -> absl::StatusOr<std::string> {
      SKIFF_RETURN_IF_ERROR(state.AuthorizeBuild(definition, options.name_space));
      return state.cluster->images().BuildImage(definition, options, timeout, state.Shared());
    });
  }
  absl::StatusOr<std::unique_ptr<Subscription>> StartImageBuild(
      const ImageDefinition& definition, const ImageBuildOptions& options,
      std::function<void(absl::StatusOr<std::string>)> on_end) override {
    return Enter([&](State& state) -> Stream {
      SKIFF_RETURN_IF_ERROR(state.AuthorizeBuild(definition, options.name_space));
      return state.cluster->images().StartImageBuild(definition, options, std::move(on_end),
                                                     state.Shared());
    });
  }

  absl::StatusOr<std::unique_ptr<Sandbox>> CreateSandbox(const SandboxOptions& options) override {
    return Enter([&](State& state) { return sdk::StartSandbox(this, state.objects, options); });
  }
  absl::StatusOr<std::unique_ptr<Sandbox>> FindSandbox(const std::string& name,
                                                       const std::string& name_space,
                                                       absl::Duration timeout) override {
    return Enter([&](State& state) -> absl::StatusOr<std::unique_ptr<Sandbox>> {
      const ObjectRef ref{"pods", name_space, name};
      SKIFF_RETURN_IF_ERROR(state.AuthorizeWait(ref, timeout));
      SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr pod,
                             sdk::AwaitSandbox(*this, state.cluster->objects(), ref, timeout));
      return sdk::MakePodSandbox(
          pod->As<corev1::Pod>(),
          std::make_shared<UserLink>(state.shared_from_this(), ref,
                                     sdk::LinkToSandbox(state.cluster->SandboxParts(), pod)));
    });
  }

  absl::Status Advance(absl::Duration duration) override {
    return Enter([&](State& state) { return state.cluster->Advance(duration); });
  }
  absl::Status Settle(absl::Duration timeout) override {
    return Enter([&](State& state) { return state.cluster->Settle(timeout); });
  }
  absl::Time Now() const override {
    return Enter([](State& state) -> absl::StatusOr<absl::Time> { return state.cluster->Now(); })
        .value_or(SystemClock().Now());
  }
  uint64_t seed() const override { return state_->seed; }

  // The handle owns no part of the cluster, and does not reveal the administrator's credentials.
  absl::Status Close(bool) override { return absl::OkStatus(); }
  std::string url() const override { return ""; }
  std::string kubeconfig() const override { return ""; }
  std::string data_dir() const override { return ""; }

  absl::Status StopPods(absl::Duration) override { return Denied("stop the pods"); }
  absl::StatusOr<std::vector<std::string>> LoadImage(const std::string&) override {
    return Denied("load an image");
  }
  absl::StatusOr<std::unique_ptr<ObjectClient>> As(const User&) override {
    return Denied("act as another user");
  }
  absl::Status AssertIdle(absl::Duration) override { return Denied("inspect the cluster"); }
  absl::StatusOr<std::string> Inspect() override { return Denied("inspect the cluster"); }
  absl::StatusOr<std::string> TestRequest(const std::string&, const std::string&,
                                          const std::string&) override {
    return Denied("use the test control API");
  }
  absl::Status InjectFault(const Fault&) override { return Denied("inject a fault"); }
  absl::StatusOr<std::shared_ptr<const SavedCluster>> Save() override {
    return Denied("save the cluster");
  }
  absl::Status Restore(const std::shared_ptr<const SavedCluster>&) override {
    return Denied("restore the cluster");
  }
  absl::StatusOr<SnapshotInfo> SaveSnapshot(const std::string&) override {
    return Denied("save a snapshot");
  }
  absl::StatusOr<std::vector<MemberInfo>> Members() override { return Denied("list members"); }
  absl::StatusOr<std::string> AddMember(const std::string&, const std::string&) override {
    return Denied("add a member");
  }
  absl::Status PromoteMember(const std::string&) override { return Denied("promote a member"); }
  absl::Status RemoveMember(const std::string&) override { return Denied("remove a member"); }
  absl::Status LeadMember(const std::string&) override { return Denied("move leadership"); }

 private:
  friend ObjectCalls;
  using Stream = absl::StatusOr<std::unique_ptr<Subscription>>;

  // Shared with the calls, builds and sandboxes that may outlive the handle. `cluster` is valid
  // only inside Enter.
  struct State : std::enable_shared_from_this<State> {
    State(LocalCluster* owner, apiserver::UserPtr caller,
          std::shared_ptr<const apiserver::Authorizer> roles)
        : cluster(owner),
          gate(owner->gate()),
          seed(owner->seed()),
          user(std::move(caller)),
          authorizer(std::move(roles)),
          client(owner->client(), authorizer, user),
          objects(&client, owner->front(), owner->client()) {}

    template <typename Call>
    std::invoke_result_t<Call> Enter(Call call) {
      const Gate::Pass pass(gate.get());
      if (!pass.entered()) return ClosedError();
      return cluster->Inside(call);
    }

    absl::Status Authorize(const char* verb, const ObjectRef& object,
                           const std::string& subresource = "") {
      SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, objects.Resolve(object.kind));
      return client.Authorize(verb, *resource, object.name_space, object.name, subresource);
    }
    absl::Status AuthorizeWait(const ObjectRef& object, absl::Duration timeout) {
      SKIFF_RETURN_IF_ERROR(Authorize("get", object));
      return timeout > absl::ZeroDuration() ? Authorize("watch", object) : absl::OkStatus();
    }
    absl::Status AuthorizeImages(const char* resource, const std::string& name_space) const {
      return apiserver::Permit(*authorizer, {.user = user.get(),
                                             .verb = "create",
                                             .group = "images.skiff.dev",
                                             .version = "v1",
                                             .resource = resource,
                                             .name_space = name_space});
    }
    absl::Status AuthorizeImageName(const std::string& name, const std::string& name_space) const {
      SKIFF_ASSIGN_OR_RETURN(const std::string full, sdk::CheckNewImageName(name));
      if (full.starts_with(sdk::ClusterRepository(name_space, ""))) return absl::OkStatus();
      return AuthorizeImages("names", "");
    }
    absl::Status AuthorizeBuild(const ImageDefinition& definition,
                                const std::string& name_space) const {
      for (const std::string& tag : sdk::TagsOfDefinition(definition)) {
        SKIFF_RETURN_IF_ERROR(AuthorizeImageName(tag, name_space));
      }
      return AuthorizeImages("builds", name_space);
    }
    // Returns the query with the name of the authorized pod in place of a workload's.
    template <typename Query>
    absl::StatusOr<Query> AuthorizePod(const char* verb, const char* subresource, Query query) {
      if (query.pod.find('/') != std::string::npos) {
        SKIFF_ASSIGN_OR_RETURN(
            const api::ObjectPtr pod,
            sdk::FindTargetPod(objects, query.name_space, query.pod, query.container));
        query.pod = pod->meta().name();
        if (query.container.empty())
          query.container = sdk::DefaultContainerOf(pod->As<corev1::Pod>());
      }
      SKIFF_RETURN_IF_ERROR(Authorize(verb, {"pods", query.name_space, query.pod}, subresource));
      return query;
    }

    absl::StatusOr<std::string> SaveContainerImage(const ContainerImageQuery& query) {
      SKIFF_ASSIGN_OR_RETURN(const auto allowed, AuthorizePod("create", "image", query));
      if (!query.name.empty()) {
        SKIFF_RETURN_IF_ERROR(AuthorizeImageName(query.name, query.name_space));
      }
      return cluster->SaveContainerImage(allowed);
    }

    // The same user without RBAC, for the reads and updates that make up an authorized patch.
    std::unique_ptr<Acting> Unchecked() const {
      server::ApiOverrides overrides;
      overrides.always_allow = true;
      return std::make_unique<Acting>(cluster, user, server::FirstAuthorizer(overrides));
    }
    std::shared_ptr<sdk::Objects> Shared() { return {shared_from_this(), &objects}; }

    LocalCluster* const cluster;
    const std::shared_ptr<Gate> gate;
    const uint64_t seed;
    const apiserver::UserPtr user;
    const std::shared_ptr<const apiserver::Authorizer> authorizer;
    sdk::UserClient client;
    sdk::Objects objects;
  };

  // Authorizes each use of a sandbox, as its HTTP requests would be.
  class UserLink final : public sdk::SandboxLink {
   public:
    UserLink(std::shared_ptr<State> state, ObjectRef pod, std::shared_ptr<sdk::SandboxLink> link)
        : state_(std::move(state)), pod_(std::move(pod)), link_(std::move(link)) {}

    absl::StatusOr<UniqueFd> OpenSession() override {
      SKIFF_RETURN_IF_ERROR(Authorize("create", "exec"));
      return link_->OpenSession();
    }
    absl::StatusOr<corev1::Pod> GetPod() override {
      SKIFF_RETURN_IF_ERROR(Authorize("get", ""));
      return link_->GetPod();
    }
    absl::StatusOr<std::string> SaveImage(const std::string& name) override {
      return state_->Enter([&] {
        return state_->SaveContainerImage(
            {pod_.name_space, pod_.name, sdk::kSandboxContainer, name});
      });
    }
    absl::Status DeletePod() override {
      SKIFF_RETURN_IF_ERROR(Authorize("delete", ""));
      return link_->DeletePod();
    }
    absl::StatusOr<UniqueFd> OpenChanges() override {
      SKIFF_RETURN_IF_ERROR(Authorize("create", "exec"));
      return link_->OpenChanges();
    }
    absl::Status WithCluster(absl::FunctionRef<absl::Status(Cluster&)> call) override {
      return state_->Enter([&] {
        Acting acting(state_->cluster, state_->user, state_->authorizer);
        return call(acting);
      });
    }
    bool Follow(const corev1::Pod& pod) override { return link_->Follow(pod); }

   private:
    absl::Status Authorize(const char* verb, const char* subresource) {
      return state_->Enter([&] { return state_->Authorize(verb, pod_, subresource); });
    }

    const std::shared_ptr<State> state_;
    const ObjectRef pod_;
    const std::shared_ptr<sdk::SandboxLink> link_;
  };

  template <typename Call>
  std::invoke_result_t<Call, State&> Enter(Call call) const {
    if (inherited()) return InheritedHandleError();
    const std::shared_ptr<State> state = state_;
    return state->Enter([&] { return call(*state); });
  }

  template <typename Call>
  auto WithObjects(Call call) -> decltype(call(std::declval<sdk::Objects&>())) {
    return Enter([&](State& state) { return call(state.objects); });
  }

  absl::Status WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) override {
    return Enter([&](State& state) {
      LocalCluster& cluster = *state.cluster;
      return call({cluster.options(), state.objects, &state.client, cluster.AllNodes(),
                   cluster.front(), cluster.parts_.host_calls.streams(), cluster.Target()});
    });
  }

  // WorkloadCalls calls this only inside WithParts, where the cluster exists.
  absl::Status Told(absl::Status status) const override {
    return state_->cluster->Told(std::move(status));
  }

  absl::Status Denied(const char* action) const {
    return absl::PermissionDeniedError(absl::StrCat("User \"", state_->user->name, "\" cannot ",
                                                    action, ": call the cluster itself"));
  }

  const std::shared_ptr<State> state_;
};

absl::StatusOr<std::unique_ptr<ObjectClient>> LocalCluster::As(const User& user) {
  return Inside([&]() -> absl::StatusOr<std::unique_ptr<ObjectClient>> {
    if (user.name.empty()) return absl::InvalidArgumentError("the user has no name");
    auto known = std::make_shared<apiserver::User>();
    known->name = user.name;
    known->groups = user.groups;
    apiserver::AddUsualGroups(known.get());
    return std::make_unique<Acting>(this, std::move(known), parts_.plane.Authorizer());
  });
}

}  // namespace skiff::cluster
