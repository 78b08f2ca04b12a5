// apiserver_request_total and apiserver_request_duration_seconds. A request costs two hash lookups
// here and allocates nothing once its series exists.
//
// Threads: one API thread's loop.
#pragma once

#include <memory>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "api/resource.h"
#include "apiserver/http/request_info.h"
#include "apiserver/rest/server.h"
#include "base/metrics.h"

namespace skiff::apiserver::http {

class RequestMetrics {
 public:
  // `metrics` outlives every answer.
  explicit RequestMetrics(Metrics* metrics) : metrics_(metrics) {}

  // Has the exchange's answer recorded; a later call replaces an earlier one. `resource` is null if
  // the path names none that is served. Labels come from fixed sets, never from the request's text.
  void Track(Exchange& exchange, const RequestInfo& info, const api::ResourceInfo* resource);

 private:
  // The resource, method, verb, subresource and scope. Constants are compared by address.
  using Key = std::tuple<const api::ResourceInfo*, const char*, const char*, const void*, int>;

  Metrics* const metrics_;
  absl::flat_hash_map<Key, std::shared_ptr<AnswerObserver>> series_;
};

// Sets apiserver_storage_objects for every built-in resource. It is called for each scrape.
void CountStoredObjects(Server* server, Metrics* metrics);

}  // namespace skiff::apiserver::http
