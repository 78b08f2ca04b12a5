// Large answers are compressed for those who take it, as the original does.
//
// Threads: the server's loop.
#pragma once

#include <functional>

#include "base/executor.h"
#include "http/message.h"

namespace skiff::http {

// Whether `response` goes to the client in the gzip coding (RFC 9110 section 8.4): the answer to a
// GET, above 128 KiB, and the client names gzip as an encoding it accepts.
bool WantsGzip(const Request& request, const Response& response);

// Compresses `response` and hands it to `done`. Takes a turn of `executor` for each piece of input,
// so that others are served in between.
void Gzip(Executor* executor, Response response, std::function<void(Response)> done);

}  // namespace skiff::http
