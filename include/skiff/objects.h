// The objects of a cluster without HTTP: the same defaults, admission, validation and authorisation
// as for clients of its API. They go in as YAML or JSON and come out as JSON, in the form of the
// Kubernetes API v1.37.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "skiff/types.h"

namespace skiff {

// Whom calls are put down to.
struct User {
  std::string name;                 // "jane", "system:serviceaccount:default:builder".
  std::vector<std::string> groups;  // "dev". What everybody is in, system:authenticated, comes too.
};

class SKIFF_EXPORT ObjectClient {
 public:
  virtual ~ObjectClient() = default;

  // Creates or brings to the given state every object of a YAML stream or JSON text, as `kubectl
  // apply` does (three-way, by the annotation kubectl.kubernetes.io/last-applied-configuration).
  // Objects without a namespace go to `name_space`. Stops at the first error, which names the
  // object.
  virtual absl::StatusOr<std::vector<Applied>> Apply(const std::string& manifest,
                                                     const std::string& name_space = "default") = 0;

  // Creates one object (generateName works); returns it as stored. kAlreadyExists.
  virtual absl::StatusOr<std::string> Create(const std::string& manifest,
                                             const std::string& name_space = "default") = 0;

  // Replaces one object, or with UpdateStatus its status; of all but custom resources labels,
  // annotations and finalizers come with it, as in Kubernetes. Returns it as stored. kNotFound.
  // kAborted (Conflict): its metadata.resourceVersion, if it has one, is not the latest.
  virtual absl::StatusOr<std::string> Update(const std::string& manifest,
                                             const std::string& name_space = "default") = 0;
  virtual absl::StatusOr<std::string> UpdateStatus(const std::string& manifest,
                                                   const std::string& name_space = "default") = 0;

  // kNotFound if there is none.
  virtual absl::StatusOr<std::string> Get(const ObjectRef& object) = 0;
  // A List object.
  virtual absl::StatusOr<std::string> List(const ListQuery& query) = 0;

  // OK as well if it is gone already. Does not wait for finalizers or grace periods.
  virtual absl::Status Delete(const ObjectRef& object,
                              std::optional<int64_t> grace_period_seconds = std::nullopt) = 0;
};

}  // namespace skiff
