// Makes the HTTP transport (src/http/) usable in the API server's namespace without qualification.
#pragma once

namespace skiff::http {}

namespace skiff::apiserver::http {
using namespace ::skiff::http;  // NOLINT(google-build-using-namespace)
}  // namespace skiff::apiserver::http
