// The components of an embedded cluster, in the order in which they start. They close in reverse
// (base/component.h). A new feature is one more line.
//
// Threads: as Component.
#pragma once

#include <functional>
#include <type_traits>

#include "cluster/component_list.h"
#include "cluster/host_calls.h"
#include "docker/daemon/daemon.h"
#include "extensions/extensions_component.h"
#include "harness/harness_components.h"
#include "operations/admin/admin_component.h"
#include "operations/backups/backups_component.h"
#include "operations/idle/idle_stop_component.h"
#include "operations/manifests/manifests_component.h"
#include "server/components/api_component.h"

namespace skiff::cluster {

class Components {
 public:
  // `owner` is the cluster that the test control API calls.
  Components(ClusterOptions options, server::ApiOverrides overrides, Cluster* owner);

 private:
  absl::Status CheckArguments();
  absl::Status CheckStore() const;
  absl::StatusOr<server::PlaneAdditions> PlaneAdditions() const;
  absl::Status InstallExtensions();
  server::ApiAdditions ApiAdditions() const;
  absl::Status AwaitNodes();
  absl::Status StartManifests();
  void DescribeForDocker(docker::Context* docker) const;

  template <typename Method>
  std::function<std::invoke_result_t<Method, Components*>()> Call(Method method) {
    return std::bind_front(method, this);
  }

  Cluster* const owner_;
  server::NodesComponent::PodRules pod_rules_;
  bool has_quorum_ = true;

 public:
  server::ServerContext context;
  ComponentList list;

  Component& check_arguments = list.Add({.start = Call(&Components::CheckArguments)});
  server::FilesComponent& files = list.Add<server::FilesComponent>(context);
  operations::BackupsComponent& backups = list.Add<operations::BackupsComponent>(context, files);
  server::SettingsComponent& settings = list.Add<server::SettingsComponent>(context, files);
  server::LoopsComponent& loops = list.Add<server::LoopsComponent>(context);
  Component& check_store = list.Add({.start = Call(&Components::CheckStore)});
  server::CredentialsComponent& credentials =
      list.Add<server::CredentialsComponent>(context, files, settings);
  const server::Foundation base{context, files, settings, loops, credentials};

  extensions::ExtensionsComponent& hosted =
      list.Add<extensions::ExtensionsComponent>(context.options.extensions);
  server::ControlPlaneComponent& plane =
      list.Add<server::ControlPlaneComponent>(base, Call(&Components::PlaneAdditions));
  operations::AdminComponent& admin = list.Add<operations::AdminComponent>(base, plane, backups);
  server::ObjectsComponent& objects = list.Add<server::ObjectsComponent>(base, plane);
  Component& install_extensions = list.Add({.start = Call(&Components::InstallExtensions)});
  operations::manifests::ManifestsComponent& manifests =
      list.Add<operations::manifests::ManifestsComponent>(base, plane, objects);

  server::BlobsComponent& blobs = list.Add<server::BlobsComponent>(base, plane);
  server::NodesComponent& nodes = list.Add<server::NodesComponent>(base, plane, blobs, pod_rules_);
  server::ImagesComponent& images = list.Add<server::ImagesComponent>(base, objects, nodes);
  harness::HarnessComponent& harness =
      list.Add<harness::HarnessComponent>(base, plane, nodes, hosted);
  harness::TestApiComponent& test_api = list.Add<harness::TestApiComponent>(
      base, plane, hosted, owner_, [this] { return &api.certificates(); });
  // The host's controllers see the pods' graceful end, but not the end of the nodes.
  Component& stop_controllers = list.Add({.stop = [this] { hosted.StopControllers(); }});
  server::ApiComponent& api = list.Add<server::ApiComponent>(base, plane, blobs, nodes, images,
                                                             Call(&Components::ApiAdditions));
  // The admin socket opens early, for a member that waits for a quorum, but closes with the API.
  Component& close_admin = list.Add({.stop = [this] { admin.Stop({}).IgnoreError(); }});
  // Pods stop before the API closes, because preStop hooks and exiting programs may call it.
  Component& pod_shutdown = list.Add<server::PodShutdownComponent>(nodes);
  // Cancelled builds delete their pods and answer their HTTP requests first.
  Component& end_builds = list.Add({.stop = [this] { images.Stop({}).IgnoreError(); }});
  HostCalls& host_calls = list.Add<HostCalls>();

  Component& await_nodes = list.Add({.start = Call(&Components::AwaitNodes)});
  Component& apply_manifests = list.Add(
      {.start = Call(&Components::StartManifests), .stop = [this] { manifests.StopApplying(); }});
  // Backups end in the first pass, because the post-hooks of a cancelled one need every node.
  Component& schedule_backups = list.Add(
      {.start = [this] { return backups.StartSchedule(base, plane, nodes, blobs.backup_access()); },
       .interrupt = [this] { backups.StopSchedule(); }});
  Component& idle_stops = list.Add<operations::IdleStopComponent>(base, plane, owner_);
  Component& auto_advance = list.Add<harness::AutoAdvanceComponent>(base, plane, nodes, harness);
  Component& docker_daemon =
      list.Add<docker::Daemon>(std::bind_front(&Components::DescribeForDocker, this));
  // A call under way may use any component, so nothing stops before the last one has returned.
  Component& await_calls = list.Add({.stop = [this] { host_calls.gate()->AwaitEmpty(); }});
};

}  // namespace skiff::cluster
