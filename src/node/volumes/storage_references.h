// Reads the API objects behind a pod's claim, ephemeral and nfs volumes, with no more rights than
// the Node authorizer grants a kubelet.
//
// Threads: FetchStorage on the node's loop; the rest anywhere.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/client.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

// Returns whether the volume's data is outside the pod's directory: a claim, NFS or inline CSI.
bool IsStorageVolume(const corev1::Volume& volume);
bool HasStorageVolumes(const corev1::PodSpec& spec);

// The name under which VolumeReferencesOf lists such a volume.
std::string StorageReference(const corev1::Volume& volume);
bool IsStorageReference(const std::string& reference);

// What FetchStorage found for one volume. Each is null if it does not exist or is not needed.
struct StorageObjects {
  api::ObjectPtr claim;
  api::ObjectPtr volume;     // The PersistentVolume of a bound claim.
  api::ObjectPtr node;       // This node, if the volume has a node affinity.
  api::ObjectPtr service;    // The Service that an NFS source names as its server.
  api::ObjectPtr endpoints;  // Its Endpoints, if it is headless.
};
StorageObjects StorageObjectsOf(const References& references, const corev1::Volume& volume);

struct StorageRequest {
  client::Client* client;
  Executor* loop;
  std::shared_ptr<bool> alive;  // `done` is not called once this is false.
  api::ObjectPtr pod;
  std::string reference;
  std::string cluster_domain;
};
// Calls `done` with the entries that StorageObjectsOf reads, or with an error of the API.
void FetchStorage(StorageRequest request, std::function<void(absl::StatusOr<References>)> done);

}  // namespace skiff::node
