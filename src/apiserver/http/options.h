// What a request asks for besides its path: the options of Kubernetes' verbs, read from the query
// and refused as Kubernetes refuses them. A number that is none is a BadRequest; a value that an
// option cannot have is Invalid, with a cause for each.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/errors.h"
#include "apiserver/http/negotiate.h"
#include "apiserver/http/table.h"
#include "apiserver/http/transport.h"
#include "apiserver/rest/server.h"
#include "client/node_api.h"
#include "http/message.h"

namespace skiff::apiserver::http {

// CreateOptions, UpdateOptions and PatchOptions.
struct WriteQuery {
  FieldValidation validation = FieldValidation::kWarn;
  bool dry_run = false;
  std::string manager;  // Who writes: as they call themselves, or after their program.
  bool force = false;   // Of an apply.
  Format format;        // Of the answer.
};
// `kind`: what the verb calls its options, "PatchOptions"; `apply`: whether the patch is one;
// `custom`: as for NegotiateObjects.
absl::StatusOr<WriteQuery> ReadWriteOptions(const Request& request, absl::string_view kind,
                                            const CustomVersionPtr& custom, bool apply = false);

// GetOptions: the object is to be no older than that revision; 0: as it is.
absl::StatusOr<uint64_t> ReadResourceVersion(const Request& request);

// ListOptions. The namespace is the path's to say.
struct ListQuery {
  client::ListOptions options;
  bool exact = false;  // At that revision and no later.
};
absl::StatusOr<ListQuery> ReadListOptions(const Request& request);

// ListOptions of a watch.
struct WatchQuery {
  client::WatchOptions options;
  bool from_now = false;  // After the latest revision, without what is there.
  uint64_t at_least = 0;  // What is there is to be no older than that revision.
  bool bookmarks = false;
  bool initial_bookmark = false;  // After what is there.
  int64_t timeout_seconds = 0;    // 0: as long as the server likes.
};
absl::StatusOr<WatchQuery> ReadWatchOptions(const Request& request);

// Of the options that came as a body, or, where none did, of those in the query: none of them may
// be wrong.
absl::Status FinishDeleteOptions(const Request& request, metav1::DeleteOptions* options);

// What is wanted of the log of that pod; the container is what was asked for, if any.
absl::StatusOr<client::LogOptions> ReadLogOptions(const Request& request, absl::string_view pod,
                                                  absl::Time now);

// How long the client waits for an answer; zero: for as long as the server likes.
absl::StatusOr<absl::Duration> ReadTimeout(const Request& request);

// What a Table holds of each object. Of a request that passed the check.
IncludeObject ReadIncludeObject(const Request& request);
absl::Status CheckIncludeObject(const Request& request);

}  // namespace skiff::apiserver::http
