#include "network/egress/report_writer.h"

#include <vector>

namespace skiff::network::egress {

void ReportWriter::Sync(const FilteredPodPtr& pod) {
  FilteredPod::Reporting& state = pod->reporting;
  if (pod->object == nullptr || state.writing) return;
  if (pod->number != 0 && !pod->enforced && pod->error.empty()) return;
  const int64_t request = api::EgressRequestOf(pod->object->meta());
  if (!state.due && request == state.answered) return;
  collect_(pod.get());
  api::EgressReport report = pod->refusals.report();
  report.request = request;
  report.error = pod->error;
  auto changed = pod->object->CopyAs<corev1::Pod>();
  (*changed->mutable_metadata()->mutable_annotations())[api::kEgressReportAnnotation] =
      report.Encode();
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Update(std::move(changed), "status"));
  state.due = false;
  state.writing = true;
  client_->Commit(client::By("kubelet", std::move(writes)), loop_,
                  [this, alive = alive_, pod,
                   base = pod->object](const absl::StatusOr<client::WriteResult>& result) {
                    if (*alive) OnWritten(pod, *base, result);
                  });
}

void ReportWriter::OnWritten(const FilteredPodPtr& pod, const api::Object& base,
                             const absl::StatusOr<client::WriteResult>& result) {
  constexpr absl::Duration kRetry = absl::Seconds(1);
  pod->reporting.writing = false;
  if (result.ok()) {
    pod->reporting.answered = api::EgressRequestOf(base.meta());
    return Sync(pod);
  }
  if (pod->object == nullptr || absl::IsNotFound(result.status())) return;
  if (!absl::IsAborted(result.status())) return Schedule(pod, kRetry);
  pod->reporting.due = true;
  // Otherwise the newer version is on its way.
  if (pod->object->revision() > base.revision()) Sync(pod);
}

void ReportWriter::Schedule(const FilteredPodPtr& pod, absl::Duration delay) {
  if (pod->reporting.timer != 0) return;
  pod->reporting.timer = loop_->PostAfter(delay, [this, alive = alive_, pod] {
    pod->reporting.timer = 0;
    pod->reporting.due = true;
    if (*alive) Sync(pod);
  });
}

}  // namespace skiff::network::egress
