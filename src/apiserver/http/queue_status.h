// GET /apis/batch/v1/namespaces/NAMESPACE/jobs?skiffQueue=NAME[&skiffJob=JOB]: the status of a Job
// queue instead of the list, so that a client need not fetch every Job to learn a position. It is
// authorized as that list.
//
// Threads: the exchange's loop.
#pragma once

#include <string>

#include "apiserver/http/transport.h"
#include "apiserver/rest/server.h"
#include "http/message.h"

namespace skiff::apiserver::http {

inline constexpr char kQueueParameter[] = "skiffQueue";

void SendQueueStatus(Exchange& exchange, const Server& server, const std::string& name_space);

}  // namespace skiff::apiserver::http
