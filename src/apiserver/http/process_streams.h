// Exec and attach over SPDY/3.1: the client opens a stream for each of the process's, named by the
// header "streamtype": stdin, stdout, stderr, resize (the terminal's size) and error (how it
// ended).
//
// Threads: the server's loop.
#pragma once

#include "apiserver/http/process_session.h"
#include "apiserver/http/transport.h"
#include "http/message.h"

namespace skiff::apiserver::http {

// Answers a request that Spdy::IsAsked of, and starts the process when its streams are there.
void ServeProcessStreams(Exchange& exchange, Executor* loop, ProcessPlace place);

}  // namespace skiff::apiserver::http
