#include "dashboard/manifest_route.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/manifest.h"
#include "api/yaml_duplicates.h"
#include "dashboard/browser_policy.h"

namespace skiff::dashboard {

void AnswerManifest(http::Exchange& exchange) {
  const http::Request& request = exchange.request();
  if (request.method != "POST") return SendFailure(exchange, 405, "send the manifest with POST");
  const absl::StatusOr<std::vector<std::string>> objects = api::ManifestObjects(request.body);
  if (!objects.ok()) return SendFailure(exchange, 400, objects.status().message());
  const std::vector<std::string> repeated = api::YamlDuplicates(request.body);
  if (!repeated.empty()) return SendFailure(exchange, 400, absl::StrJoin(repeated, "; "));
  SendGuarded(exchange, 200, absl::StrCat("[", absl::StrJoin(*objects, ","), "]"));
}

}  // namespace skiff::dashboard
