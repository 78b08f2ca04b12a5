// client::Client over the Kubernetes HTTP API, in JSON. Typed objects lose the fields that this
// version of Skiff does not know; ServedResource::Untyped keeps them.
//
// A watch resumes after a broken connection, and ends once the server has been away for a minute.
// A commit has one write, because the API has no transactions.
//
// Threads: as client::Client.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/client.h"
#include "sdk/transport/api_connection.h"

namespace skiff::sdk {

// The parameters of the SDK's writes.
inline constexpr char kStrictWriteQuery[] = "?fieldManager=skiff&fieldValidation=Strict";

class HttpsClient final : public client::Client {
 public:
  // `connection` outlives the object and its requests.
  explicit HttpsClient(ApiConnection* connection) : connection_(connection) {}

  void Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
           Executor* reply_on, client::Callback<api::ObjectPtr> done) override;
  void List(const api::ResourceInfo& resource, client::ListOptions options, Executor* reply_on,
            client::Callback<client::ListResult> done) override;
  std::unique_ptr<client::Watch> StartWatch(const api::ResourceInfo& resource,
                                            client::WatchOptions options, Executor* reply_on,
                                            client::WatchSink sink) override;
  // The result of a deletion, or of a write to a subresource other than status, has no object.
  void Commit(std::vector<client::Write> writes, Executor* reply_on,
              client::Callback<client::WriteResult> done) override;

 private:
  ApiConnection* const connection_;
};

// kInternal: `json` is not an object of that resource.
absl::StatusOr<api::ObjectPtr> DecodeServedObject(const api::ResourceInfo& resource,
                                                  absl::string_view json);

}  // namespace skiff::sdk
