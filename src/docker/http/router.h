// Maps requests to handlers. Paths may begin with a version, such as /v1.44.
//
//   router->Add("POST", "/containers/{name}/start", this, &Containers::Start);
//
// Threads: Add before the server starts; Dispatch from any.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "docker/http/exchange.h"

namespace skiff::docker {

// An error that it returns becomes the response (errors.h).
using Handler = std::function<absl::Status(Exchange&)>;

class Router {
 public:
  // `pattern` has at most one placeholder: "{name}" matches one segment, and "{name...}" several,
  // as an image's name needs. Routes without a placeholder take precedence; otherwise the first
  // that was added wins. The method "*" matches all.
  void Add(absl::string_view method, absl::string_view pattern, Handler handler);
  template <typename T, typename Method>
  void Add(absl::string_view method, absl::string_view pattern, T* object, Method member) {
    Add(method, pattern, std::bind_front(member, object));
  }

  // kNotFound: no route. kInvalidArgument: the version is not served.
  absl::Status Dispatch(Exchange& exchange) const;

 private:
  struct Route {
    std::string method;
    std::string prefix;
    std::string suffix;
    enum class Name { kNone, kSegment, kSegments } name = Name::kNone;
    Handler handler;
  };
  std::vector<Route> routes_;
};

}  // namespace skiff::docker
