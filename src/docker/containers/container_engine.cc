#include "docker/containers/container_engine.h"

#include <filesystem>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/conditions.h"
#include "api/containers.h"
#include "api/on_demand.h"
#include "api/same.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "docker/containers/container_record.h"
#include "docker/containers/create_request.h"
#include "docker/containers/host_config.h"
#include "docker/containers/start_failure.h"
#include "docker/images/image_lookup.h"
#include "node/volumes/kept_files.h"
#include "runtime/file_tree.h"

namespace skiff::docker {
namespace {

class CountedLease final : public FilesLease {
 public:
  CountedLease(ContainerTable* table, EntryPtr entry, std::string name)
      : table_(table), entry_(std::move(entry)), name_(std::move(name)) {
    table_->AddLeases(entry_, 1);
  }
  ~CountedLease() override { table_->AddLeases(entry_, -1); }
  const std::string& container_name() const override { return name_; }

 private:
  ContainerTable* const table_;
  const EntryPtr entry_;
  const std::string name_;
};

absl::Status CheckPlatform(const std::string& image, const Json& config,
                           const std::string& platform) {
  if (platform.empty() || config.TextOf("architecture").empty()) return absl::OkStatus();
  const std::vector<std::string> parts = absl::StrSplit(platform, '/');
  std::string architecture = parts.size() > 1 ? parts[1] : config.TextOf("architecture");
  if (architecture == "x86_64") architecture = "amd64";
  if (architecture == "aarch64") architecture = "arm64";
  if (parts[0] == config.TextOf("os") && architecture == config.TextOf("architecture")) {
    return absl::OkStatus();
  }
  return absl::NotFoundError(
      absl::StrCat("image with reference ", image,
                   " was found but does not match the specified platform: wanted ", platform,
                   ", actual: ", config.TextOf("os"), "/", config.TextOf("architecture")));
}

void AddFilesContainer(const std::string& name, corev1::Pod* pod) {
  const corev1::Container& main = pod->spec().containers(0);
  auto* files =
      pod->mutable_spec()->add_ephemeral_containers()->mutable_ephemeral_container_common();
  files->set_name(name);
  files->set_image(main.image());
  files->set_image_pull_policy(main.image_pull_policy());
  files->add_command(kSandboxInitWord);
  files->add_command("0");
  files->set_working_dir("/");
  corev1::SecurityContext* security = files->mutable_security_context();
  security->set_run_as_user(0);
  security->set_read_only_root_filesystem(main.security_context().read_only_root_filesystem());
  // Such mounts are only allowed in a privileged container.
  if (absl::c_any_of(main.volume_mounts(), [](const corev1::VolumeMount& mount) {
        return mount.mount_propagation() == "Bidirectional";
      })) {
    security->set_privileged(true);
  }
}

// Returns the files container that runs or is about to, or "".
std::string CurrentFilesContainer(const corev1::Pod& pod) {
  for (const corev1::EphemeralContainer& added : pod.spec().ephemeral_containers()) {
    const std::string& name = added.ephemeral_container_common().name();
    if (!absl::StartsWith(name, api::kFilesContainerPrefix)) continue;
    const corev1::ContainerStatus* status = api::FindContainerStatus(pod, name);
    if (status == nullptr || !status->state().has_terminated()) return name;
  }
  return "";
}

// Returns nothing while the node has not decided.
std::optional<absl::Status> ResultOfResize(const corev1::Pod& pod) {
  if (pod.status().observed_generation() < pod.metadata().generation()) return std::nullopt;
  const auto* pending = api::FindCondition(pod.status().conditions(), "PodResizePending");
  if (pending != nullptr) return absl::FailedPreconditionError(pending->message());
  const auto* active = api::FindCondition(pod.status().conditions(), "PodResizeInProgress");
  if (active == nullptr) return absl::OkStatus();
  if (active->reason() == "Error") return absl::FailedPreconditionError(active->message());
  return std::nullopt;
}

}  // namespace

ContainerEngine::ContainerEngine(const Context& context)
    : context_(context),
      table_(context, [this](const EntryPtr& entry) { life_cycle_.OnChange(entry); }),
      life_cycle_(context, &table_, &hooks_) {
  context.hooks->containers = [this] {
    std::vector<ContainerSummary> out;
    for (const ContainerPtr& container : List()) {
      out.push_back({container->id, container->image_id, std::string(NameOf(container->status))});
    }
    return out;
  };
}

absl::StatusOr<ContainerPtr> ContainerEngine::Find(absl::string_view name_or_id) {
  SKIFF_ASSIGN_OR_RETURN(const EntryPtr entry, table_.Find(name_or_id));
  return table_.Snapshot(entry);
}

std::vector<ContainerPtr> ContainerEngine::List() {
  std::vector<ContainerPtr> out;
  for (const EntryPtr& entry : table_.Entries()) out.push_back(table_.Snapshot(entry));
  return out;
}

absl::StatusOr<ContainerPtr> ContainerEngine::Await(const std::string& id,
                                                    absl::FunctionRef<bool(const Container&)> done,
                                                    absl::Duration timeout,
                                                    const std::function<bool()>& cancelled) {
  SKIFF_ASSIGN_OR_RETURN(const EntryPtr entry, table_.Find(id));
  return table_.Await(entry, done, timeout, cancelled);
}

absl::StatusOr<ContainerPtr> ContainerEngine::Update(
    const std::string& id, absl::FunctionRef<absl::Status(metav1::ObjectMeta*)> edit) {
  SKIFF_ASSIGN_OR_RETURN(const EntryPtr entry, table_.Find(id));
  return table_.EditPod(entry, [&](corev1::Pod* pod) { return edit(pod->mutable_metadata()); });
}

void ContainerEngine::Emit(const Container& container, const std::string& action,
                           std::map<std::string, std::string> attributes) {
  PublishContainerEvent(context_, container, action, std::move(attributes));
}

absl::StatusOr<std::string> ContainerEngine::StartFilesContainer(const EntryPtr& entry) {
  std::string name = CurrentFilesContainer(table_.Snapshot(entry)->pod());
  const auto add = [&name](corev1::Pod* pod) {
    name = absl::StrCat(api::kFilesContainerPrefix, pod->spec().ephemeral_containers_size() + 1);
    AddFilesContainer(name, pod);
    return absl::OkStatus();
  };
  if (name.empty())
    SKIFF_RETURN_IF_ERROR(table_.EditPod(entry, add, "ephemeralcontainers").status());
  corev1::ContainerState state;
  const auto is_decided = [&](const Container& container) {
    const corev1::ContainerStatus* status = api::FindContainerStatus(container.pod(), name);
    if (status != nullptr) state = status->state();
    return state.has_running() || state.has_terminated() || !state.waiting().message().empty() ||
           container.running() || container.status == ContainerStatus::kDead ||
           container.status == ContainerStatus::kRemoving;
  };
  constexpr absl::Duration kStep = absl::Seconds(1);
  for (absl::Duration waited = kStep;; waited += kStep) {
    const absl::StatusOr<ContainerPtr> decided = table_.Await(entry, is_decided, kStep);
    if (decided.ok() && (*decided)->running()) return kMainContainer;
    if (decided.ok() && state.has_running()) return name;
    if (decided.ok()) {
      return absl::FailedPreconditionError(
          absl::StrCat("cannot open the files of container ", (*decided)->name, ", which is ",
                       NameOf((*decided)->status), ": ", state.waiting().message(),
                       state.terminated().message()));
    }
    if (!absl::IsDeadlineExceeded(decided.status())) return decided.status();
    SKIFF_RETURN_IF_ERROR(CheckPodProgress(context_, *table_.Snapshot(entry), waited));
  }
}

absl::StatusOr<std::unique_ptr<FilesLease>> ContainerEngine::OpenFiles(const std::string& id) {
  SKIFF_ASSIGN_OR_RETURN(const EntryPtr entry, table_.Find(id));
  const ContainerTable::Lock lock(&table_, entry);
  std::string name = kMainContainer;
  if (!table_.Snapshot(entry)->running()) {
    SKIFF_ASSIGN_OR_RETURN(name, StartFilesContainer(entry));
  }
  return std::make_unique<CountedLease>(&table_, entry, name);
}

absl::StatusOr<ContainerPtr> ContainerEngine::CreatePod(const EntryPtr& entry,
                                                        const Container& container,
                                                        corev1::Pod pod) {
  pod.mutable_metadata()->set_namespace_(context_.name_space);
  for (ContainerHooks* hooks : hooks_) SKIFF_RETURN_IF_ERROR(hooks->Configure(container, &pod));
  SKIFF_RETURN_IF_ERROR(FinishContainerPod(container, &pod));
  return table_.CreatePod(entry, std::move(pod));
}

absl::StatusOr<ContainerPtr> ContainerEngine::Create(const Json& request, const std::string& name,
                                                     const std::string& platform,
                                                     std::vector<std::string>* warnings) {
  Container container;
  container.id = NewId();
  container.created = Now();
  SKIFF_ASSIGN_OR_RETURN(
      container.name, CleanContainerName(name.empty() ? "skiff_" + container.id.substr(56) : name));
  const std::string image_name = Settings(request).String("Image");
  if (image_name.empty()) return absl::InvalidArgumentError("no image specified");
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, FindImage(*context_.store(), image_name));
  SKIFF_ASSIGN_OR_RETURN(const Json config, ReadImageConfig(*context_.store(), image.id));
  SKIFF_RETURN_IF_ERROR(CheckPlatform(image_name, config, platform));
  container.image_id = image.id;
  SKIFF_RETURN_IF_ERROR(ReadCreateRequest(request, MemberOf(config, "config"), &container));
  SKIFF_ASSIGN_OR_RETURN(corev1::Pod pod, MakeContainerPod(container, warnings));
  SKIFF_RETURN_IF_ERROR(
      CheckHostLimitations(container.host_config, context_.cluster->HostLimitations(), warnings));
  SKIFF_ASSIGN_OR_RETURN(const EntryPtr entry, table_.Reserve(container.id, container.name));
  const ContainerTable::Lock lock(&table_, entry);
  absl::StatusOr<ContainerPtr> created = CreatePod(entry, container, std::move(pod));
  if (!created.ok()) {
    table_.Erase(entry);
    container.removed = true;
    for (ContainerHooks* hooks : hooks_) hooks->AfterRemove(container, /*remove_volumes=*/true);
    return created;
  }
  table_.ClaimName(entry, "").IgnoreError();
  for (ContainerHooks* hooks : hooks_) hooks->AfterCreate(**created);
  Emit(**created, "create");
  return created;
}

absl::Status ContainerEngine::Rename(const EntryPtr& entry, const std::string& name) {
  const ContainerTable::Lock lock(&table_, entry);
  ContainerRecord record = *table_.Snapshot(entry);
  const std::string old_name = record.name;
  SKIFF_ASSIGN_OR_RETURN(record.name, CleanContainerName(name));
  if (record.name == old_name) {
    return absl::InvalidArgumentError(
        "Renaming a container with the same name as its current name");
  }
  SKIFF_RETURN_IF_ERROR(table_.ClaimName(entry, record.name));
  const absl::StatusOr<ContainerPtr> renamed = table_.EditPod(entry, [&](corev1::Pod* pod) {
    (*pod->mutable_metadata()->mutable_annotations())[kRecordAnnotation] = EncodeRecord(record);
    return absl::OkStatus();
  });
  table_.ClaimName(entry, "").IgnoreError();
  SKIFF_RETURN_IF_ERROR(renamed.status());
  for (ContainerHooks* hooks : hooks_) hooks->AfterRename(**renamed, old_name);
  Emit(**renamed, "rename", {{"oldName", "/" + old_name}});
  return absl::OkStatus();
}

absl::Status ContainerEngine::Resize(const EntryPtr& entry,
                                     const corev1::ResourceRequirements& resources) {
  corev1::ResourceRequirements before =
      table_.Snapshot(entry)->pod().spec().containers(0).resources();
  const auto set = [&](const corev1::ResourceRequirements& to) {
    const auto edit = [&to](corev1::Pod* pod) {
      auto* own = pod->mutable_spec()->mutable_containers(0)->mutable_resources();
      for (const auto& [name, amount] : to.requests()) (*own->mutable_requests())[name] = amount;
      for (const auto& [name, amount] : to.limits()) (*own->mutable_limits())[name] = amount;
      return absl::OkStatus();
    };
    return table_.EditPod(entry, edit, "resize").status();
  };
  SKIFF_RETURN_IF_ERROR(set(resources));
  const auto is_decided = [](const Container& container) {
    return !container.running() || ResultOfResize(container.pod()).has_value();
  };
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container,
                         table_.Await(entry, is_decided, absl::Minutes(1)));
  if (!container->running() || ResultOfResize(container->pod())->ok()) return absl::OkStatus();
  // A new limit cannot be removed, so one that no machine reaches takes its place.
  for (const auto& [name, amount] : resources.limits()) {
    if (before.limits().contains(name)) continue;
    (*before.mutable_limits())[name].set_string(name == "cpu" ? "4096" : "1Pi");
    if (!before.requests().contains(name)) (*before.mutable_requests())[name].set_string("0");
  }
  set(before).IgnoreError();
  return Annotate(*ResultOfResize(container->pod()), "cannot update container " + container->name);
}

absl::Status ContainerEngine::UpdateSettings(const EntryPtr& entry, const Json& request,
                                             std::vector<std::string>* warnings) {
  const ContainerTable::Lock lock(&table_, entry);
  const ContainerPtr container = table_.Snapshot(entry);
  ContainerRecord record = *container;
  SKIFF_ASSIGN_OR_RETURN(record.host_config, UpdateHostConfig(record.host_config, request));
  std::vector<std::string> earlier_warnings;
  SKIFF_ASSIGN_OR_RETURN(const corev1::Pod before, MakeContainerPod(*container, &earlier_warnings));
  SKIFF_ASSIGN_OR_RETURN(const corev1::Pod after, MakeContainerPod(record, warnings));
  SKIFF_RETURN_IF_ERROR(CheckHostLimitations(
      record.host_config, context_.cluster->HostLimitations(), &earlier_warnings));
  const corev1::ResourceRequirements& resources = after.spec().containers(0).resources();
  if (!api::LooksSame(resources, before.spec().containers(0).resources())) {
    SKIFF_RETURN_IF_ERROR(Resize(entry, resources));
  }
  const auto edit = [&](corev1::Pod* pod) {
    auto& annotations = *pod->mutable_metadata()->mutable_annotations();
    annotations[kRecordAnnotation] = EncodeRecord(record);
    // A new policy does not start a container that has exited.
    if (container->status == ContainerStatus::kExited) {
      annotations[kStoppedRunAnnotation] = absl::StrCat(container->runs_ended);
    }
    return absl::OkStatus();
  };
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr updated, table_.EditPod(entry, edit));
  Emit(*updated, "update");
  return absl::OkStatus();
}

int64_t ContainerEngine::WrittenBytes(const Container& container) const {
  const std::string& node = container.pod().spec().node_name();
  if (node.empty()) return 0;
  if (!absl::c_linear_search(context_.local_nodes, node)) return -1;
  const auto state_dir =
      std::filesystem::path(context_.store()->dir()).parent_path() / "nodes" / node;
  return runtime::DiskUsage(node::KeptFilesDir(state_dir, container.object->meta().uid()) +
                            "/upper");
}

}  // namespace skiff::docker
