// Text with nginx's variables, such as "https://$host/login?rd=$escaped_request_uri".
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "network/ingress/client_identity.h"

namespace skiff::network::ingress {

// A request as it has arrived. It is valid only during a call.
struct Request {
  const Head& head;
  const Client& client;
  absl::string_view host;  // In lower case, without a port.
};

class TextTemplate {
 public:
  // Returns nothing if the text has a control character, or a variable that is not supported.
  static std::optional<TextTemplate> Parse(absl::string_view text);

  // The values are not decoded, so the result is a valid field value.
  std::string Expand(const Request& request) const;
  bool empty() const { return parts_.empty(); }

 private:
  using Variable = std::string (*)(const Request& request, absl::string_view argument);
  struct Part {
    Variable variable = nullptr;  // Null: `text` stands for itself. Otherwise it is the argument.
    std::string text;
  };
  static std::optional<Part> VariableNamed(absl::string_view name);

  std::vector<Part> parts_;
};

}  // namespace skiff::network::ingress
