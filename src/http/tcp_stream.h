// A connection to any server, as a stream.
//
//   std::unique_ptr<ProcessStream> stream = Dial(&loop, "10.0.0.7:8443", std::move(sink));
//
// Threads: the loop's.
#pragma once

#include <memory>
#include <string>

#include "base/process_stream.h"
#include "base/uv_executor.h"

namespace skiff::http {

// What is written waits until the server is reached. `address`: of a host by its name, too. The
// sink's on_end says if nobody is there, or takes the connection in time: kUnavailable.
std::unique_ptr<ProcessStream> Dial(UvExecutor* loop, std::string address, ProcessSink sink);

}  // namespace skiff::http
