#include "node/csi/csi_node_writer.h"

#include <algorithm>
#include <limits>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/csi.h"
#include "api/json_value.h"
#include "api/same.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::node {
namespace {

constexpr char kCsiNodeIdAnnotation[] = "csi.volume.kubernetes.io/nodeid";

storagev1::CSINodeDriver CsiNodeEntry(const std::string& name, const CsiDriver& driver) {
  storagev1::CSINodeDriver entry;
  entry.set_name(name);
  entry.set_node_id(driver.node_id);
  for (const auto& [key, value] : driver.topology) entry.add_topology_keys(key);
  if (driver.max_volumes > 0) {
    entry.mutable_allocatable()->set_count(static_cast<int32_t>(
        std::min<int64_t>(driver.max_volumes, std::numeric_limits<int32_t>::max())));
  }
  return entry;
}

}  // namespace

void CsiNodeWriter::OnDriversChanged() {
  ++generation_;
  Sync();
}

void CsiNodeWriter::SetVolumesInUse(std::set<std::string> names) {
  in_use_ = std::move(names);
  Sync();
}

void CsiNodeWriter::Sync() {
  const api::ObjectPtr object = node_.NodeObject();
  if (busy_ || !node_.running || object == nullptr) return;
  const auto& node = object->As<corev1::Node>();
  if (drivers_.empty() && !node.metadata().annotations().contains(api::kManagedAttachAnnotation)) {
    return;
  }
  if (!absl::c_equal(in_use_, node.status().volumes_in_use())) {
    auto changed = object->CopyAs<corev1::Node>();
    changed->mutable_status()->mutable_volumes_in_use()->Assign(in_use_.begin(), in_use_.end());
    return Commit(client::Write::Update(std::move(changed), "status"));
  }
  // A provisioner that finds a driver in the CSINode expects its labels on the Node.
  if (api::MessagePtr changed = WithDrivers(node)) {
    return Commit(client::Write::Update(std::move(changed)));
  }
  if (written_ == std::pair(generation_, node.metadata().uid())) return;
  busy_ = true;
  node_.client->Get(api::ResourceOf<storagev1::CSINode>(), "", node_.options.name, node_.loop,
                    [this, alive = node_.alive, object](absl::StatusOr<api::ObjectPtr> found) {
                      if (*alive) WriteCsiNode(object, found);
                    });
}

// Returns null if nothing changes. Labels stay when their driver leaves, as volumes refer to them.
api::MessagePtr CsiNodeWriter::WithDrivers(const corev1::Node& node) const {
  auto changed = std::make_unique<corev1::Node>(node);
  auto& labels = *changed->mutable_metadata()->mutable_labels();
  auto& annotations = *changed->mutable_metadata()->mutable_annotations();
  api::JsonValue ids = api::JsonValue::Object();
  for (const auto& [name, driver] : drivers_) {
    ids.Member(name) = api::JsonValue::String(driver.node_id);
    for (const auto& [key, value] : driver.topology) labels.insert({key, value});
  }
  annotations[api::kManagedAttachAnnotation] = "true";
  annotations[kCsiNodeIdAnnotation] = ids.ToString();
  if (drivers_.empty()) annotations.erase(kCsiNodeIdAnnotation);
  if (api::SameEntries(labels, node.metadata().labels()) &&
      api::SameEntries(annotations, node.metadata().annotations())) {
    return nullptr;
  }
  return changed;
}

void CsiNodeWriter::WriteCsiNode(const api::ObjectPtr& node,
                                 const absl::StatusOr<api::ObjectPtr>& found) {
  if (!found.ok() && !absl::IsNotFound(found.status())) return RetryLater(found.status());
  auto object =
      found.ok() ? (*found)->CopyAs<storagev1::CSINode>() : std::make_unique<storagev1::CSINode>();
  object->mutable_metadata()->set_name(node->meta().name());
  object->mutable_metadata()->clear_owner_references();
  metav1::OwnerReference* owner = object->mutable_metadata()->add_owner_references();
  owner->set_api_version("v1");
  owner->set_kind("Node");
  owner->set_name(node->meta().name());
  owner->set_uid(node->meta().uid());
  const auto before = object->spec().drivers();
  object->mutable_spec()->clear_drivers();
  bool complete = true;
  for (const auto& [name, driver] : drivers_) {
    const storagev1::CSINodeDriver entry = CsiNodeEntry(name, driver);
    // An entry is immutable, so a changed one is removed now and added by the next write.
    const bool differs = absl::c_any_of(before, [&entry](const storagev1::CSINodeDriver& old) {
      return old.name() == entry.name() && old.SerializeAsString() != entry.SerializeAsString();
    });
    complete = complete && !differs;
    if (!differs) *object->mutable_spec()->add_drivers() = entry;
  }
  Commit(found.ok() ? client::Write::Update(std::move(object))
                    : client::Write::Create(std::move(object)),
         [this, complete, state = std::pair(generation_, node->meta().uid())] {
           if (complete) written_ = state;
           Sync();
         });
}

void CsiNodeWriter::Commit(client::Write write, std::function<void()> then) {
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  busy_ = true;
  node_.client->Commit(client::By("kubelet", std::move(writes)), node_.loop,
                       [this, alive = node_.alive, base = node_.NodeObject(),
                        then = std::move(then)](const absl::StatusOr<client::WriteResult>& result) {
                         if (!*alive) return;
                         if (!result.ok()) return RetryLater(result.status());
                         busy_ = false;
                         if (then) return then();
                         // Otherwise the watch is about to bring the written Node.
                         if (node_.NodeObject() != base) Sync();
                       });
}

void CsiNodeWriter::RetryLater(const absl::Status& why) {
  const bool conflict = absl::IsAborted(why);
  if (const api::ObjectPtr node = node_.NodeObject(); node != nullptr && !conflict) {
    node_.events.Record(*node, "Warning", "FailedCSIRegistration",
                        absl::StrCat("cannot report the node's CSI drivers: ", why.message()));
  }
  node_.loop->PostAfter(conflict ? absl::Milliseconds(50) : absl::Seconds(2),
                        [this, alive = node_.alive] {
                          if (!*alive) return;
                          busy_ = false;
                          Sync();
                        });
}

}  // namespace skiff::node
