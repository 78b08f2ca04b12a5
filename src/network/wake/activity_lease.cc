#include "network/wake/activity_lease.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "k8s.io/api/coordination/v1/generated.pb.h"

namespace skiff::network {
namespace {

constexpr int kReportFailuresBeforeWarning = 8;

}  // namespace

ActivityLease::ActivityLease(const std::string& node, client::Client* client, Executor* loop,
                             Logger logger)
    : node_(node),
      client_(client),
      loop_(loop),
      logger_(std::move(logger)),
      lease_(client, loop, api::ResourceOf<coordinationv1::Lease>(),
             {.name_space = api::kActivityNamespace,
              .field_selector = "metadata.name=" + api::ActivityLeaseName(node)}) {
  lease_.AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr& now) {
    if (now == nullptr) written_revision_ = 0;  // It was deleted, or listed anew.
    Schedule(absl::ZeroDuration());
  });
  lease_.Start();
}

ActivityLease::~ActivityLease() {
  *alive_ = false;
  loop_->Cancel(timer_);
}

void ActivityLease::SetBusy(const std::string& id, bool busy) {
  if (busy ? report_.busy.insert(id).second : report_.busy.erase(id) != 0) {
    Schedule(absl::ZeroDuration());
  }
}

void ActivityLease::Confirm(const std::string& id, uint64_t revision) {
  if (revision == 0) {
    report_.confirmed.erase(id);
  } else if (std::exchange(report_.confirmed[id], revision) != revision) {
    Schedule(absl::ZeroDuration());
  }
}

void ActivityLease::Schedule(absl::Duration delay) {
  if (timer_ != 0) return;
  timer_ = loop_->PostAfter(delay, [this] {
    timer_ = 0;
    Write();
  });
}

void ActivityLease::Write() {
  const api::ObjectPtr stored =
      lease_.objects().empty() ? nullptr : lease_.objects().begin()->second;
  // The informer's handler calls again once it has the last write.
  if (writing_ || !lease_.synced() || (stored ? stored->revision() : 0) < written_revision_) return;
  auto lease = std::make_unique<coordinationv1::Lease>();
  if (stored != nullptr) {
    // The confirmation of an earlier revision has no effect, so its removal can wait.
    const api::ActivityReport shown = api::ActivityReport::Of(stored->meta());
    if (shown.busy == report_.busy && std::ranges::includes(shown.confirmed, report_.confirmed)) {
      return;
    }
    lease = stored->CopyAs<coordinationv1::Lease>();
  }
  lease->mutable_metadata()->set_name(api::ActivityLeaseName(node_));
  lease->mutable_metadata()->set_namespace_(api::kActivityNamespace);
  lease->mutable_spec()->set_holder_identity(node_);
  report_.WriteTo(lease->mutable_metadata());
  std::vector<client::Write> writes;
  writes.push_back(stored != nullptr ? client::Write::Update(std::move(lease))
                                     : client::Write::Create(std::move(lease)));
  writing_ = true;
  const auto done = [this, alive = alive_](const absl::StatusOr<client::WriteResult>& result) {
    if (!*alive) return;
    writing_ = false;
    if (result.ok()) {
      failures_ = 0;
      written_revision_ = result->objects.front()->revision();
      return Schedule(absl::ZeroDuration());
    }
    if (++failures_ == kReportFailuresBeforeWarning) {
      logger_.Warning("cannot report connections, so Services cannot sleep or wake: %s",
                      result.status().message());
    }
    Schedule(Backoff{absl::Milliseconds(10), absl::Seconds(1)}.Delay(failures_));
  };
  client_->Commit(client::By("kubelet", std::move(writes)), loop_, done);
}

}  // namespace skiff::network
