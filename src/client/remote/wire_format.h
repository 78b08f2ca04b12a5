// The Kubernetes API's URLs and protobuf bodies, from the client's side. Built-in kinds only.
//
// Threads: any.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "client/client.h"

namespace skiff::client {

inline constexpr char kProtobufType[] = "application/vnd.kubernetes.protobuf";

// Returns "/apis/apps/v1/namespaces/NS/deployments/NAME/status"; empty parts are left out.
std::string ResourcePath(const api::ResourceInfo& resource, absl::string_view name_space,
                         absl::string_view name = "", absl::string_view subresource = "");

// Appends "?name=value" or "&name=value", unless the value is empty.
void AddQuery(absl::string_view name, absl::string_view value, std::string* target);

// Adds the selectors of a list or a watch. A node may see only the labels and addresses of other
// nodes' pods, so that view is requested for pods that are not selected by node.
void AddSelectors(const api::ResourceInfo& resource, absl::string_view labels,
                  absl::string_view fields, std::string* target);

// kInvalidArgument: the bytes are not an envelope with such a message.
absl::StatusOr<api::ObjectPtr> DecodeObject(const google::protobuf::Message& prototype,
                                            absl::string_view bytes);
absl::StatusOr<ListResult> DecodeList(const api::ResourceInfo& resource, absl::string_view bytes);
// `frame` is one metav1.WatchEvent. An ERROR event is returned as its status.
absl::StatusOr<WatchEvent> DecodeWatchEvent(const api::ResourceInfo& resource,
                                            absl::string_view frame);

}  // namespace skiff::client
