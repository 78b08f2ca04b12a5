// Reads and writes the objects that hold the state of networks, ports and volumes.
//
// Threads: any of the daemon's; the calls with a Context block.
#pragma once

#include <initializer_list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "docker/core/context.h"
#include "docker/http/json.h"
#include "k8s.io/api/core/v1/generated.pb.h"

namespace skiff::docker {

// Returns an empty object in the daemon's namespace.
template <typename T>
std::unique_ptr<T> NewRecord(const Context& context, const std::string& name) {
  auto object = std::make_unique<T>();
  object->mutable_metadata()->set_namespace_(context.name_space);
  object->mutable_metadata()->set_name(name);
  return object;
}

// Commits the writes in one transaction, and returns the stored objects.
absl::StatusOr<std::vector<api::ObjectPtr>> CommitRecords(const Context& context,
                                                          std::vector<client::Write> writes);
absl::StatusOr<api::ObjectPtr> CreateRecord(const Context& context, api::MessagePtr object);
// Succeeds if the object is already gone.
absl::Status DeleteRecord(const Context& context, const api::Object& object);
// Leaves out the objects that are being deleted.
absl::StatusOr<std::vector<api::ObjectPtr>> ListRecords(const Context& context,
                                                        const std::string& kind,
                                                        const std::string& label_selector);
absl::StatusOr<api::ObjectPtr> GetLocalNode(const Context& context);

// Lets the pod run only on the node of the daemon's socket.
void PinToLocalNode(const Context& context, corev1::Pod* pod);

// An ID as it appears in the names of objects and labels.
inline std::string LabelId(const std::string& id) { return id.substr(0, 32); }

// Returns null JSON if the annotation is absent or malformed.
Json JsonAnnotation(const metav1::ObjectMeta& meta, const char* key);

// Returns {PARENT: {NAME: ...}} with only these members of `object`. A Settings on the result names
// them by their whole paths, and does not refuse the members that other parts read.
Json SelectSettings(absl::string_view parent, const Json& object,
                    std::initializer_list<absl::string_view> names);

// Returns the member, which is made an object if it is none.
Json& ObjectMember(Json* parent, absl::string_view name);

}  // namespace skiff::docker
