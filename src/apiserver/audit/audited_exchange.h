// Records an HTTP request as audit.k8s.io/v1 Events, one per stage.
//
// Threads: the exchange's loop.
#pragma once

#include <memory>

#include "api/json_value.h"
#include "apiserver/audit/audit_log.h"
#include "apiserver/http/access.h"

namespace skiff::apiserver::http {

// Returns an exchange that forwards to `exchange` and records its stages, or `exchange` itself if
// `log` is null or its policy records nothing. `info` refers to the exchange's request.
std::shared_ptr<Exchange> Audited(std::shared_ptr<Exchange> exchange, const RequestInfo& info,
                                  const Requester& requester, const std::shared_ptr<AuditLog>& log);

// Returns a response body in JSON, YAML or protobuf as JSON, or null if it is none of these.
api::JsonValue DecodedBody(const Response& response);

}  // namespace skiff::apiserver::http
