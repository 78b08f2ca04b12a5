#include "node/devices/device_allocator.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/pod_resources.h"
#include "base/read_file.h"
#include "base/status.h"
#include "grpc/status.h"
#include "grpc/unix_client.h"
#include "node/devices/device_assignment.h"
#include "node/devices/device_plugin.pb.h"
#include "node/devices/plugin_edits.h"
#include "node/volumes/volumes.h"
#include "runtime/linux/records.h"

namespace skiff::node {

// One container's limit of one extended resource.
struct DeviceDemand {
  std::string container;
  std::string resource;
  int count = 0;
  bool passes_on = false;  // Later containers get the devices of an init container again.
};

namespace {

using deviceplugin::Allocation;
using deviceplugin::PodAllocations;

constexpr char kAllocationsRecord[] = "/..plugin-devices";  // No volume can have this name.
constexpr absl::Duration kPluginCallTimeout = absl::Seconds(30);
constexpr absl::Duration kConsultationPoll = absl::Milliseconds(10);

std::vector<DeviceDemand> DeviceDemandsOf(const corev1::PodSpec& pod) {
  std::vector<DeviceDemand> out;
  const auto add = [&out](const corev1::Container& container, bool passes_on) {
    const auto& limits = container.resources().limits();
    const auto is_native = [](const auto& limit) { return api::IsNativeResource(limit.first); };
    if (absl::c_all_of(limits, is_native)) return;
    for (const auto& [name, amount] : api::AmountsOf(limits)) {
      if (api::IsNativeResource(name) || amount.Value() <= 0) continue;
      const auto count = static_cast<int>(std::min<int64_t>(amount.Value(), INT32_MAX));
      out.push_back({container.name(), name, count, passes_on});
    }
  };
  for (const corev1::Container& each : pod.init_containers()) add(each, !IsSidecar(each, true));
  for (const corev1::Container& each : pod.containers()) add(each, false);
  return out;
}

const Allocation* FindAllocation(const PodAllocations& pod, const DeviceDemand& demand) {
  for (const Allocation& each : pod.allocations()) {
    if (each.container() == demand.container && each.resource() == demand.resource) return &each;
  }
  return nullptr;
}

absl::Status PluginAbsent(const std::string& resource) {
  return DeviceShortage(absl::StrCat("the device plugin of ", resource, " to register"));
}

}  // namespace

// The steps of one call of Prepare: chooses the devices of every container, then allocates them,
// and then calls PreStartContainer. Chosen devices are in the allocator's table, and so reserved.
class DeviceAllocator::Preparation : public std::enable_shared_from_this<Preparation> {
 public:
  Preparation(DeviceAllocator* owner, const PodRecord& pod, std::string container,
              std::function<void(absl::Status)> done)
      : owner_(*owner),
        uid_(pod.object->meta().uid()),
        container_(std::move(container)),
        sandbox_(absl::StrCat(pod.state->head_pid, "@", absl::ToUnixNanos(pod.state->started_at))),
        done_(std::move(done)) {
    if (const auto found = owner_.pods_.find(uid_); found != owner_.pods_.end()) {
      before_ = *found->second;
    }
    demands_ = DeviceDemandsOf(pod.object->As<corev1::Pod>().spec());
    std::erase_if(demands_, [this](const DeviceDemand& demand) {
      return SettledFor(demand) == nullptr && !owner_.plugins_.Manages(demand.resource);
    });
    owner_.pods_[uid_] = after_;
  }
  ~Preparation() { owner_.loop_->Cancel(timer_); }

  void ChooseNext() {
    while (after_->allocations_size() < std::ssize(demands_)) {
      const DeviceDemand& demand = demands_[static_cast<size_t>(after_->allocations_size())];
      if (const Allocation* settled = SettledFor(demand)) {
        Keep(demand, *settled);
        continue;
      }
      const DevicePlugin* plugin = owner_.plugins_.Find(demand.resource);
      if (plugin == nullptr) return Finish(PluginAbsent(demand.resource));
      if (owner_.consulted_.contains(demand.resource)) {
        timer_ = owner_.loop_->PostAfter(kConsultationPoll, [this] { ChooseNext(); });
        return;
      }
      const Candidates candidates = CandidatesFor(demand, *plugin);
      const auto usable = candidates.required.size() + candidates.free.size();
      if (usable < static_cast<size_t>(demand.count)) {
        return Finish(
            DeviceShortage(absl::StrCat("healthy devices of ", demand.resource, ": requested ",
                                        demand.count, ", free ", usable)));
      }
      if (plugin->has_preferences && !preferred_ &&
          std::ssize(candidates.required) < demand.count) {
        return AskForPreference(demand, *plugin, candidates);
      }
      Choose(demand, candidates);
    }
    AllocateFrom(0);
  }

 private:
  struct Candidates {
    std::vector<std::string> required;  // Devices that the pod has already; at most the demand.
    std::set<std::string> free;         // Without those.
  };

  // Returns the allocation if it was made for this sandbox, whose containers may be using it.
  const Allocation* SettledFor(const DeviceDemand& demand) const {
    const Allocation* found = FindAllocation(before_, demand);
    return found != nullptr && found->sandbox() == sandbox_ ? found : nullptr;
  }

  Candidates CandidatesFor(const DeviceDemand& demand, const DevicePlugin& plugin) {
    const std::set<std::string> used = owner_.UsedByOthers(uid_, demand.resource);
    Candidates out;
    for (const auto& [id, healthy] : plugin.devices) {
      if (healthy && !used.contains(id) && !kept_[demand.resource].contains(id))
        out.free.insert(id);
    }
    const auto require = [&](const Allocation& earlier) {
      for (const std::string& id : earlier.ids()) {
        if (std::ssize(out.required) == demand.count || earlier.resource() != demand.resource)
          break;
        if (out.free.erase(id) > 0) out.required.push_back(id);
      }
    };
    if (const Allocation* previous = FindAllocation(before_, demand)) require(*previous);
    for (const Allocation& earlier : after_->allocations()) require(earlier);
    return out;
  }

  void AskForPreference(const DeviceDemand& demand, const DevicePlugin& plugin,
                        const Candidates& candidates) {
    deviceplugin::PreferenceRequest request;
    auto* const one = request.add_containers();
    one->mutable_available()->Add(candidates.required.begin(), candidates.required.end());
    one->mutable_available()->Add(candidates.free.begin(), candidates.free.end());
    one->mutable_must_include()->Add(candidates.required.begin(), candidates.required.end());
    one->set_size(demand.count);
    owner_.consulted_.insert(demand.resource);
    Call<deviceplugin::DeviceIdsByContainer>(plugin, demand.resource, "GetPreferredAllocation",
                                             request, [this](const auto& response) {
                                               preferred_.emplace();
                                               if (!response.containers().empty())
                                                 *preferred_ = response.containers(0);
                                               ChooseNext();
                                             });
  }

  void Choose(const DeviceDemand& demand, Candidates candidates) {
    Allocation chosen;
    chosen.set_container(demand.container);
    chosen.set_resource(demand.resource);
    chosen.mutable_ids()->Add(candidates.required.begin(), candidates.required.end());
    const deviceplugin::DeviceIds preferred = preferred_.value_or(deviceplugin::DeviceIds());
    preferred_.reset();
    for (const std::string& id : preferred.ids()) {
      if (chosen.ids_size() < demand.count && candidates.free.erase(id) > 0) chosen.add_ids(id);
    }
    for (const std::string& id : candidates.free) {
      if (chosen.ids_size() < demand.count) chosen.add_ids(id);
    }
    Keep(demand, chosen);
  }

  void Keep(const DeviceDemand& demand, const Allocation& allocation) {
    *after_->add_allocations() = allocation;
    if (demand.passes_on) return;
    kept_[demand.resource].insert(allocation.ids().begin(), allocation.ids().end());
  }

  void AllocateFrom(int index) {
    while (index < after_->allocations_size() && !after_->allocations(index).sandbox().empty()) {
      ++index;
    }
    if (index == after_->allocations_size()) {
      before_ = *after_;  // A failure of PreStartContainer does not undo the allocations.
      return PreStartFrom(0);
    }
    Allocation* const allocation = after_->mutable_allocations(index);
    const DevicePlugin* plugin = owner_.plugins_.Find(allocation->resource());
    if (plugin == nullptr) return Finish(PluginAbsent(allocation->resource()));
    allocation->set_pre_start_required(plugin->pre_start_required);
    deviceplugin::DeviceIdsByContainer request;
    *request.add_containers()->mutable_ids() = allocation->ids();
    Call<deviceplugin::AllocateResponse>(
        *plugin, allocation->resource(), "Allocate", request,
        [this, allocation, index](const deviceplugin::AllocateResponse& response) {
          if (response.containers().empty()) {
            return Finish(absl::UnknownError(absl::StrCat(
                "the device plugin of ", allocation->resource(), " allocated for no container")));
          }
          *allocation->mutable_edits() = response.containers(0);
          allocation->set_sandbox(sandbox_);
          AllocateFrom(index + 1);
        });
  }

  void PreStartFrom(int index) {
    for (; index < after_->allocations_size(); ++index) {
      const Allocation& allocation = after_->allocations(index);
      if (allocation.container() != container_ || !allocation.pre_start_required()) continue;
      const DevicePlugin* plugin = owner_.plugins_.Find(allocation.resource());
      if (plugin == nullptr) return Finish(PluginAbsent(allocation.resource()));
      if (!plugin->pre_start_required) continue;
      deviceplugin::DeviceIds request;
      *request.mutable_ids() = allocation.ids();
      return Call<deviceplugin::Empty>(*plugin, allocation.resource(), "PreStartContainer", request,
                                       [this, index](const auto&) { PreStartFrom(index + 1); });
    }
    Finish(absl::OkStatus());
  }

  // An error ends the preparation.
  template <typename Response>
  void Call(const DevicePlugin& plugin, const std::string& resource, const std::string& method,
            const grpc::UnixClient::Request& request, std::function<void(const Response&)> then) {
    client_ = std::make_unique<grpc::UnixClient>(owner_.loop_, plugin.socket);
    client_->Call<Response>(
        "/v1beta1.DevicePlugin/" + method, request, kPluginCallTimeout,
        [this, resource, method, then = std::move(then)](const absl::StatusOr<Response>& response) {
          if (method == "GetPreferredAllocation") owner_.consulted_.erase(resource);
          if (response.ok()) return then(*response);
          Finish(absl::UnknownError(
              absl::StrCat(method, " of the device plugin of ", resource,
                           " failed: ", grpc::DescribeError(response.status()))));
        });
  }

  // Destroys this object. A pod that waits keeps no new device, so that pods cannot deadlock.
  void Finish(const absl::Status& status) {
    const auto self = shared_from_this();
    owner_.preparations_.erase(uid_);
    if (!status.ok()) *after_ = before_;
    if (after_->allocations().empty()) owner_.pods_.erase(uid_);
    done_(status);
  }

  DeviceAllocator& owner_;
  const std::string uid_;
  const std::string container_;
  const std::string sandbox_;
  const std::function<void(absl::Status)> done_;
  std::vector<DeviceDemand> demands_;
  PodAllocations before_;
  // One entry for each of the first demands.
  const std::shared_ptr<PodAllocations> after_ = std::make_shared<PodAllocations>();
  std::map<std::string, std::set<std::string>> kept_;  // By resource: not for later containers.
  std::optional<deviceplugin::DeviceIds> preferred_;   // For the next demand.
  std::unique_ptr<grpc::UnixClient> client_;
  Executor::TimerId timer_ = 0;

  friend class DeviceAllocator;
};

DeviceAllocator::DeviceAllocator(const NodeContext& node, UvExecutor* loop,
                                 const DevicePlugins& plugins)
    : node_(node), loop_(loop), plugins_(plugins) {}

DeviceAllocator::~DeviceAllocator() = default;

void DeviceAllocator::Stop() { preparations_.clear(); }

bool DeviceAllocator::Concerns(const PodRecord& pod) const {
  if (loop_ == nullptr || pod.object == nullptr || pod.runtime == nullptr) return false;
  return pod.runtime->RunsProcesses() &&
         absl::c_any_of(DeviceDemandsOf(pod.object->As<corev1::Pod>().spec()),
                        [this](const DeviceDemand& demand) {
                          return !node_.options.devices.contains(demand.resource);
                        });
}

absl::Status DeviceAllocator::Load() {
  if (loaded_) return absl::OkStatus();
  for (const auto& [uid, pod] : node_.pods) {
    const std::string dir = node_.workers.PlacesOf(uid, *pod).volumes_dir;
    if (dir.empty()) continue;
    const absl::StatusOr<std::string> bytes = ReadFileContents(dir + kAllocationsRecord);
    if (absl::IsNotFound(bytes.status())) continue;
    if (!bytes.ok()) return absl::UnknownError(bytes.status().message());
    // Only a power failure damages a record, and then no container has the devices any more.
    const auto record = std::make_shared<PodAllocations>();
    if (record->ParseFromString(*bytes)) pods_[uid] = record;
  }
  loaded_ = true;
  return absl::OkStatus();
}

std::set<std::string> DeviceAllocator::UsedByOthers(const std::string& uid,
                                                    const std::string& resource) const {
  std::set<std::string> out;
  const auto add = [&](const PodAllocations& record) {
    for (const Allocation& each : record.allocations()) {
      if (each.resource() == resource) out.insert(each.ids().begin(), each.ids().end());
    }
  };
  for (const auto& [other, record] : pods_) {
    const PodRecordPtr pod = node_.Find(other);
    if (other != uid && pod != nullptr && !pod->removed && !pod->memory.released) add(*record);
  }
  for (const auto& [other, preparation] : preparations_) {
    if (other != uid) add(preparation->before_);
  }
  return out;
}

void DeviceAllocator::Prepare(const std::string& uid, const std::string& container,
                              std::function<void(absl::Status)> done) {
  // Only the Node says which resources belong to plugins that have not registered yet.
  if (node_.NodeObject() == nullptr) return done(DeviceShortage("the Node to be registered"));
  if (const absl::Status loaded = Load(); !loaded.ok()) return done(loaded);
  const auto preparation =
      std::make_shared<Preparation>(this, *node_.Find(uid), container, std::move(done));
  preparations_[uid] = preparation;
  preparation->ChooseNext();
}

DeviceAllocator::SpecEdit DeviceAllocator::EditFor(const std::string& uid,
                                                   const std::string& container) const {
  const auto found = pods_.find(uid);
  if (found == pods_.end()) return [](runtime::ContainerSpec*) { return absl::OkStatus(); };
  return [record = *found->second, container, paths = node_.options.host_paths,
          dir = node_.workers.PlacesOf(uid, *node_.Find(uid)).volumes_dir](
             runtime::ContainerSpec* spec) -> absl::Status {
    // An unchanged record is not written, so that a container can restart on a full disk.
    PodAllocations stored;
    const auto is_same = [](const Allocation& a, const Allocation& b) {
      return a.sandbox() == b.sandbox() && absl::c_equal(a.ids(), b.ids());
    };
    if (!stored.ParseFromString(runtime::ReadRecord(dir + kAllocationsRecord)) ||
        !absl::c_equal(stored.allocations(), record.allocations(), is_same)) {
      SKIFF_RETURN_IF_ERROR(MakeVolumesDir(dir));
      SKIFF_RETURN_IF_ERROR(
          runtime::WriteRecord(dir + kAllocationsRecord, record.SerializeAsString()));
    }
    return ApplyPluginEdits(record, container, paths.get(), spec);
  };
}

void DeviceAllocator::DescribeHealth(const std::string& uid, corev1::PodStatus* status) {
  if (!Concerns(*node_.Find(uid)) || !Load().ok()) return;
  const auto record = pods_.find(uid);
  if (record == pods_.end()) return;
  for (auto* containers :
       {status->mutable_init_container_statuses(), status->mutable_container_statuses()}) {
    for (corev1::ContainerStatus& container : *containers) {
      container.clear_allocated_resources_status();
      for (const Allocation& allocation : record->second->allocations()) {
        if (allocation.container() != container.name()) continue;
        const DevicePlugin* plugin = plugins_.Find(allocation.resource());
        corev1::ResourceStatus* resource = container.add_allocated_resources_status();
        resource->set_name(allocation.resource());
        for (const std::string& id : allocation.ids()) {
          corev1::ResourceHealth* device = resource->add_resources();
          device->set_resource_id(id);
          device->set_health("Unknown");
          if (plugin == nullptr || !plugin->devices.contains(id)) continue;
          device->set_health(plugin->devices.at(id) ? "Healthy" : "Unhealthy");
        }
      }
    }
  }
}

void DeviceAllocator::SyncOwners() {
  for (const auto& [uid, record] : std::map(pods_)) node_.workers.Sync(uid);
}

}  // namespace skiff::node
