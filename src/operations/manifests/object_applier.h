// Writes one document to the API as `kubectl apply` does. Where client-side apply cannot represent
// the document, it uses server-side apply with forced conflicts.
//
// Threads: any but an event loop's; all calls block on the API.
#pragma once

#include <functional>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "client/client.h"

namespace skiff::apiserver {
class Server;
struct PatchRequest;
}  // namespace skiff::apiserver

namespace skiff::sdk {
class Objects;
}  // namespace skiff::sdk

namespace skiff::operations::manifests {

// Starts a request that client::Client does not offer, such as a patch or a dry run. Only the
// status of its result is used.
using ServerRequest =
    std::function<void(apiserver::Server& server, Executor* reply_on, client::Callback<bool> done)>;
// Makes such a request and waits for it.
using ServerCaller = std::function<absl::Status(const ServerRequest& request)>;

// Removes the namespace and the metadata that the server assigns, which the output of `kubectl get`
// has. Two documents of one object mean the same if their results are equal.
api::JsonValue DeclaredFields(api::JsonValue document);

// Returns whether the directory's last apply of the object was server-side.
bool IsAppliedServerSide(const api::Object& live);

class ObjectApplier {
 public:
  ObjectApplier(sdk::Objects* objects, ServerCaller call)
      : objects_(objects), call_(std::move(call)) {}

  // Creates the object with the prune annotation if `live` is null, and otherwise patches it.
  absl::Status Apply(const api::JsonValue& document, const api::ObjectPtr& live);
  // Returns why a Job could not be created from the document once its name is free.
  absl::Status CheckNewJob(const api::JsonValue& document);
  // Deletes this object, but no later one of the same name.
  absl::Status Delete(const api::Object& live, const char* propagation_policy);

 private:
  absl::StatusOr<const api::ResourceInfo*> ResourceOf(const api::JsonValue& document);
  absl::Status PatchClientSide(apiserver::PatchRequest request, const api::JsonValue& annotated,
                               const api::JsonValue& current);
  absl::Status ApplyServerSide(apiserver::PatchRequest request, api::JsonValue wanted,
                               const api::ObjectPtr& live);
  absl::Status AdoptClientSideFields(apiserver::PatchRequest request, const api::Object& live);
  absl::Status Patch(apiserver::PatchRequest request);
  absl::Status Write(client::Write write, bool dry_run);

  sdk::Objects* const objects_;
  const ServerCaller call_;
};

}  // namespace skiff::operations::manifests
