// The part of the daemon that owns containers: it creates and changes them, and implements
// Containers for the other parts. ContainerRoutes serves it.
//
// Threads: any but the loop's; calls block.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "docker/containers/container_table.h"
#include "docker/containers/containers.h"
#include "docker/containers/life_cycle.h"
#include "docker/core/context.h"

namespace skiff::docker {

// Its Start only lists the containers, so that later parts find them. ContainerRoutes, which comes
// after the parts that add hooks, has them adopted.
class ContainerEngine final : public Part, public Containers {
 public:
  explicit ContainerEngine(const Context& context);

  absl::Status Start() override { return table_.Start(); }
  void Interrupt() override { table_.Interrupt(); }
  void Stop() override { table_.Stop(); }

  void AddHooks(ContainerHooks* hooks) override { hooks_.push_back(hooks); }
  absl::StatusOr<ContainerPtr> Find(absl::string_view name_or_id) override;
  std::vector<ContainerPtr> List() override;
  absl::StatusOr<ContainerPtr> Await(const std::string& id,
                                     absl::FunctionRef<bool(const Container&)> done,
                                     absl::Duration timeout,
                                     const std::function<bool()>& cancelled) override;
  absl::StatusOr<ContainerPtr> Update(
      const std::string& id, absl::FunctionRef<absl::Status(metav1::ObjectMeta*)> edit) override;
  absl::StatusOr<std::unique_ptr<FilesLease>> OpenFiles(const std::string& id) override;
  void Emit(const Container& container, const std::string& action,
            std::map<std::string, std::string> attributes = {}) override;

  // An empty `name` is generated. `platform` is "OS[/ARCHITECTURE]", or empty.
  absl::StatusOr<ContainerPtr> Create(const Json& request, const std::string& name,
                                      const std::string& platform,
                                      std::vector<std::string>* warnings);
  absl::Status Rename(const EntryPtr& entry, const std::string& name);
  // Changes limits and the restart policy.
  absl::Status UpdateSettings(const EntryPtr& entry, const Json& request,
                              std::vector<std::string>* warnings);
  // Returns the size of what the container has written, or -1 if it is on another machine.
  int64_t WrittenBytes(const Container& container) const;

  ContainerTable& table() { return table_; }
  LifeCycle& life_cycle() { return life_cycle_; }
  const std::vector<ContainerHooks*>& hooks() const { return hooks_; }

 private:
  absl::StatusOr<ContainerPtr> CreatePod(const EntryPtr& entry, const Container& container,
                                         corev1::Pod pod);
  absl::Status Resize(const EntryPtr& entry, const corev1::ResourceRequirements& resources);
  absl::StatusOr<std::string> StartFilesContainer(const EntryPtr& entry);

  const Context& context_;
  std::vector<ContainerHooks*> hooks_;
  ContainerTable table_;
  LifeCycle life_cycle_;
};

}  // namespace skiff::docker
