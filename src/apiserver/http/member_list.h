// GET /skiff/members: the Raft members of the control plane, as the answering member sees them.
// RBAC authorizes it as a non-resource URL.
//
//   {"term":3,"revision":812,"members":[{"name","address","voter","leader","self",…}]}
//
// "active" and "behind" (log entries) are present only where this member knows them: the leader
// knows them for all. A control plane without peers has one member with an empty name.
//
// Threads: the exchange's loop.
#pragma once

#include <memory>

#include "apiserver/http/transport.h"
#include "apiserver/rest/server.h"
#include "http/message.h"

namespace skiff::apiserver::http {

inline constexpr char kMemberListPath[] = "/skiff/members";

void SendMemberList(std::shared_ptr<Exchange> exchange, Server* server, Executor* loop);

}  // namespace skiff::apiserver::http
