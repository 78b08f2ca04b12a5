#include "sdk/queues/read_report.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/queue_report.h"

namespace skiff::sdk {

absl::StatusOr<api::JsonValue> ReadQueueReport(Objects& objects, const std::string& name_space,
                                               const std::string& queue, const std::string& job) {
  const std::string field = absl::StrCat("metadata.name=", client::kQueueNamePrefix, queue);
  const std::string label = absl::StrCat(client::kQueueLabel, "=", queue);
  SKIFF_ASSIGN_OR_RETURN(const auto maps,
                         objects.List(ListQuery{"configmaps", name_space, "", field}));
  SKIFF_ASSIGN_OR_RETURN(const auto jobs,
                         objects.List(ListQuery{"jobs.batch", name_space, label, ""}));
  if (maps.items.empty()) return client::NoSuchQueue(name_space, queue);
  return client::ReportQueue(*maps.items[0], jobs.items, job);
}

}  // namespace skiff::sdk
