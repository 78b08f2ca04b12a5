// Creates curl multi handles whose descriptors no child process keeps.
//
// Threads: any.
#pragma once

#include <curl/curl.h>

namespace skiff::http {

// As curl_multi_init. The handle's wakeup sockets are closed on fork and on exec.
CURLM* NewPrivateMulti();

}  // namespace skiff::http
