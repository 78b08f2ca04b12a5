#include "sdk/transport/https_client.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "base/status.h"
#include "sdk/transport/discovery.h"
#include "sdk/transport/https_watch.h"

namespace skiff::sdk {
namespace {

// Sends `call` unless it is an error, and passes what `decode` makes of the body to `done`.
template <typename T, typename Decode>
void SendAndDecode(ApiConnection* connection, absl::StatusOr<ApiCall> call, Executor* reply_on,
                   client::Callback<T> done, Decode decode) {
  if (!call.ok()) {
    return reply_on->Post(
        [done = std::move(done), error = call.status()]() mutable { std::move(done)(error); });
  }
  http::AsyncHandlers handlers;
  handlers.loop = reply_on;
  handlers.on_done = [done = std::move(done),
                      decode](const absl::StatusOr<http::ClientResponse>& response) mutable {
    if (!response.ok()) return std::move(done)(response.status());
    std::move(done)(decode(response->body));
  };
  connection->Start(*std::move(call), std::move(handlers));
}

absl::StatusOr<ApiCall> GetCallOf(const absl::StatusOr<std::string>& path,
                                  const std::string& query = "") {
  SKIFF_RETURN_IF_ERROR(path.status());
  return ApiCall{.path = *path + query};
}

absl::StatusOr<client::ListResult> DecodeServedList(const api::ResourceInfo& resource,
                                                    const std::string& body) {
  const absl::StatusOr<api::JsonValue> list = api::JsonValue::Parse(body);
  const api::JsonValue* metadata = list.ok() ? list->Find("metadata") : nullptr;
  if (metadata == nullptr) {
    return absl::InternalError(absl::StrCat("the server sent no list of ", resource.qualified()));
  }
  client::ListResult result;
  if (!absl::SimpleAtoi(metadata->TextOf("resourceVersion"), &result.revision)) result.revision = 0;
  if (!absl::SimpleAtoi(metadata->TextOf("remainingItemCount"), &result.remaining)) {
    result.remaining = 0;
  }
  result.continue_token = metadata->TextOf("continue");
  if (const api::JsonValue* items = list->Find("items")) {
    for (const api::JsonValue& item : items->items()) {
      SKIFF_ASSIGN_OR_RETURN(result.items.emplace_back(),
                             DecodeServedObject(resource, item.ToString()));
    }
  }
  return result;
}

std::string DeleteOptionsOf(const client::Write& write) {
  metav1::DeleteOptions options;
  if (write.grace_period_seconds) options.set_grace_period_seconds(*write.grace_period_seconds);
  if (!write.propagation_policy.empty()) options.set_propagation_policy(write.propagation_policy);
  if (!write.uid.empty()) options.mutable_preconditions()->set_uid(write.uid);
  if (write.if_revision != 0) {
    options.mutable_preconditions()->set_resource_version(absl::StrCat(write.if_revision));
  }
  std::string body;
  api::EncodeJson(options, {.kind = "DeleteOptions", .api_version = "v1"}, &body);
  return body;
}

absl::StatusOr<ApiCall> CallOfWrite(const client::Write& write) {
  using Verb = client::Write::Verb;
  const api::ResourceInfo& resource = *write.resource;
  ApiCall call;
  SKIFF_ASSIGN_OR_RETURN(call.path, write.verb == Verb::kCreate && write.subresource.empty()
                                        ? CollectionPath(resource, write.name_space)
                                        : ObjectPath(resource, write.name_space, write.name));
  if (write.verb == Verb::kDelete) {
    call.method = "DELETE";
    call.body = DeleteOptionsOf(write);
    return call;
  }
  call.method = write.verb == Verb::kCreate ? "POST" : "PUT";
  absl::StrAppend(&call.path, write.subresource.empty() ? "" : "/", write.subresource,
                  kStrictWriteQuery);
  metav1::ObjectMeta* meta = api::MutableMetaOf(write.object.get());
  if (!write.uid.empty()) meta->set_uid(write.uid);
  if (write.if_revision != 0) meta->set_resource_version(absl::StrCat(write.if_revision));
  absl::string_view kind = resource.kind;
  std::string api_version = resource.api_version();
  for (const api::ResourceInfo::Subresource& part : resource.subresources) {
    if (part.name != write.subresource || part.kind == resource.kind) continue;
    kind = part.kind;
    api_version = absl::StrCat(part.group, part.group.empty() ? "" : "/", part.version);
  }
  api::EncodeJson(*write.object, {.kind = kind, .api_version = api_version}, &call.body);
  return call;
}

}  // namespace

absl::StatusOr<api::ObjectPtr> DecodeServedObject(const api::ResourceInfo& resource,
                                                  absl::string_view json) {
  api::MessagePtr message(resource.prototype->New());
  if (const absl::Status decoded = api::DecodeJson(json, message.get()); !decoded.ok()) {
    return absl::InternalError(
        absl::StrCat("the server sent a malformed ", resource.kind, ": ", decoded.message()));
  }
  return api::Object::Make(std::move(message));
}

void HttpsClient::Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
                      Executor* reply_on, client::Callback<api::ObjectPtr> done) {
  SendAndDecode(
      connection_, GetCallOf(ObjectPath(resource, name_space, name)), reply_on, std::move(done),
      [&resource](const std::string& body) { return DecodeServedObject(resource, body); });
}

void HttpsClient::List(const api::ResourceInfo& resource, client::ListOptions options,
                       Executor* reply_on, client::Callback<client::ListResult> done) {
  // The latest state is at least as new as `options.revision`.
  const std::string query =
      EncodeQuery({{"labelSelector", options.label_selector},
                   {"fieldSelector", options.field_selector},
                   {"limit", options.limit > 0 ? absl::StrCat(options.limit) : ""},
                   {"continue", options.continue_token}});
  SendAndDecode(connection_, GetCallOf(CollectionPath(resource, options.name_space), query),
                reply_on, std::move(done),
                [&resource](const std::string& body) { return DecodeServedList(resource, body); });
}

std::unique_ptr<client::Watch> HttpsClient::StartWatch(const api::ResourceInfo& resource,
                                                       client::WatchOptions options,
                                                       Executor* reply_on, client::WatchSink sink) {
  return StartHttpsWatch(connection_, resource, std::move(options), reply_on, std::move(sink));
}

void HttpsClient::Commit(std::vector<client::Write> writes, Executor* reply_on,
                         client::Callback<client::WriteResult> done) {
  absl::StatusOr<ApiCall> call =
      absl::UnimplementedError("a commit over HTTPS must have exactly one write");
  const api::ResourceInfo* returned = nullptr;
  if (writes.size() == 1) {
    const client::Write& write = writes.front();
    call = CallOfWrite(write);
    const bool whole = write.subresource.empty() || write.subresource == "status";
    if (whole && write.verb != client::Write::Verb::kDelete) returned = write.resource;
  }
  SendAndDecode(connection_, std::move(call), reply_on, std::move(done),
                [returned](const std::string& body) -> absl::StatusOr<client::WriteResult> {
                  if (returned == nullptr) return client::WriteResult();
                  SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr stored,
                                         DecodeServedObject(*returned, body));
                  return client::WriteResult{stored->revision(), {stored}};
                });
}

}  // namespace skiff::sdk
