// Changes the fields of one response as a route's policy asks: CORS, snippets, and replacements in
// Location and Set-Cookie.
//
// Threads: one at a time.
#pragma once

#include <forward_list>
#include <string>
#include <vector>

#include "network/ingress/route_policy.h"

namespace skiff::network::ingress {

// Returns the value of Access-Control-Allow-Origin, or the empty string if the origin is refused.
absl::string_view AllowedOrigin(const Cors& cors, const Head& request);

class ResponseEditor {
 public:
  // Copies what it needs of both arguments.
  void Prepare(const RoutePolicy& policy, const Request& request);
  void Add(std::string name, std::string value, bool success_only = false);
  bool empty() const { return edits_.empty() && replacements_.empty(); }
  // Afterwards the head refers to text of this editor.
  void Apply(Head* response);

 private:
  struct Edit {
    std::string name;
    std::string value;
    bool adds = false;
    bool success_only = false;
  };
  // Replaces the start of Location if `attribute` is empty, and otherwise that of a cookie's
  // attribute.
  struct Prefix {
    absl::string_view attribute;
    std::string from;
    std::string to;
  };
  void Replace(const Prefix& prefix, Field* field);

  std::vector<Edit> edits_;
  std::vector<Prefix> replacements_;
  std::forward_list<std::string> texts_;
};

}  // namespace skiff::network::ingress
