// The steps of the start that join components of different modules.
#include "cluster/components.h"

#include <unistd.h>

#include "base/status.h"
#include "cluster/option_checks.h"
#include "docker/core/context.h"
#include "extensions/custom_scheduler.h"
#include "operations/recovery/stopped_data_dir.h"
#include "sdk/log_sink.h"

namespace skiff::cluster {

Components::Components(ClusterOptions options, server::ApiOverrides overrides, Cluster* owner)
    : owner_(owner),
      context{server::WithServerDefaults(options), std::move(overrides),
              sdk::SinkFor(options.verbosity, options.log)} {}

// These checks come before the first file is created.
absl::Status Components::CheckArguments() {
  const ClusterOptions& options = context.options;
  SKIFF_RETURN_IF_ERROR(CheckOptions(options));
  SKIFF_ASSIGN_OR_RETURN(pod_rules_,
                         node::PodRules::Load(options.pod_rules, options.auto_complete));
  return hosted.MakeAdmission().status();
}

absl::Status Components::CheckStore() const {
  const ClusterOptions& options = context.options;
  if (settings.datastore() != nullptr || options.data_dir.empty()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(server::CheckDirectory(files.home().path(), options.member.has_value()));
  return operations::CheckStoreNotLost(files.home().path(), options.member);
}

absl::StatusOr<server::PlaneAdditions> Components::PlaneAdditions() const {
  server::PlaneAdditions additions;
  SKIFF_ASSIGN_OR_RETURN(additions.admission, hosted.MakeAdmission());
  SKIFF_ASSIGN_OR_RETURN(additions.scheduling, extensions::MakeSchedulerOptions(context.options));
  return additions;
}

absl::Status Components::InstallExtensions() {
  return hosted.Install(
      {plane.client(), objects.get(), loops.virtual_time(), context.sink, &context.metrics});
}

server::ApiAdditions Components::ApiAdditions() const { return {admin.loop(), test_api.get()}; }

// Also starts the host's controllers.
absl::Status Components::AwaitNodes() {
  // Several members need virtual time to pass, and the controllers settle with them.
  const bool settles = plane.group() != nullptr && loops.virtual_time() != nullptr;
  if (settles) {
    hosted.StartControllers();
    SKIFF_RETURN_IF_ERROR(harness.AdvanceUntilReady(*objects.get()));
  }
  // A member without a quorum stays up, since the other members need it to form one.
  const absl::Status ready = nodes.AwaitReady(*objects.get());
  has_quorum_ = !context.options.member.has_value() || !absl::IsUnavailable(ready);
  if (has_quorum_) SKIFF_RETURN_IF_ERROR(ready);
  if (!settles) hosted.StartControllers();
  return absl::OkStatus();
}

absl::Status Components::StartManifests() {
  return manifests.StartApplying(absl::Seconds(has_quorum_ ? 30 : 0));
}

void Components::DescribeForDocker(docker::Context* docker) const {
  if (context.options.docker_socket.empty()) return;
  docker->cluster = owner_;
  docker->objects = objects.get();
  docker->client = plane.host_client();
  docker->nodes = nodes.all();
  docker->loop = loops.front();
  docker->puller = nodes.local()->puller();
  docker->image_service = images.service();
  docker->local_nodes = nodes.local()->names();
  docker->local_node = docker->local_nodes.front();
  docker->socket_path = context.options.docker_socket;
  docker->directory = files.home().path() + "/docker";
  docker->rootless = geteuid() != 0;
  docker->log = context.Log("docker");
}

}  // namespace skiff::cluster
