// Exec and attach over WebSocket, in the subprotocols of Kubernetes: a message is a channel's
// number and some of its bytes.
//
//   0 stdin   1 stdout   2 stderr   3 how it ended   4 the terminal's size   255 ends a channel
//   (v5)
//
// Threads: the server's loop.
#pragma once

#include <memory>

#include "apiserver/http/process_session.h"
#include "apiserver/http/transport.h"
#include "http/message.h"

namespace skiff::apiserver::http {

// Answers a request that WebSocket::IsAsked of, and starts the process.
void ServeProcessChannels(Exchange& exchange, Executor* loop, ProcessPlace place);

}  // namespace skiff::apiserver::http
