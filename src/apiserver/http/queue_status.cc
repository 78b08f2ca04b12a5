#include "apiserver/http/queue_status.h"

#include "apiserver/http/answer.h"
#include "client/queue_report.h"

namespace skiff::apiserver::http {

void SendQueueStatus(Exchange& exchange, const Server& server, const std::string& name_space) {
  const std::string name(exchange.request().Query(kQueueParameter));
  if (const absl::Status valid = client::CheckQueueName(name); !valid.ok()) {
    return SendError(exchange, valid);
  }
  const auto state = server.snapshot();
  const api::ObjectPtr definition = state->Get(store::Key(
      api::ResourceOf<corev1::ConfigMap>(), name_space, client::kQueueNamePrefix + name));
  if (definition == nullptr) return SendError(exchange, client::NoSuchQueue(name_space, name));
  std::vector<api::ObjectPtr> jobs;
  state->Scan(store::Prefix(api::ResourceOf<batchv1::Job>(), name_space), "",
              [&](absl::string_view, const api::ObjectPtr& job) {
                if (client::QueueOfJob(job->meta()) == name) jobs.push_back(job);
                return true;
              });
  const auto report =
      client::ReportQueue(*definition, jobs, std::string(exchange.request().Query("skiffJob")));
  if (!report.ok()) return SendError(exchange, report.status());
  SendJson(exchange, 200, report->ToString());
}

}  // namespace skiff::apiserver::http
