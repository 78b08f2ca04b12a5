#include "worker/pod_subnet.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/node_network.h"
#include "base/notification.h"
#include "base/run_on_loop.h"
#include "client/informer.h"

namespace skiff::worker {
namespace {

constexpr absl::Duration kCutOffAfter = absl::Seconds(2);
constexpr absl::Duration kLeaseDeadline = absl::Seconds(30);
constexpr absl::Duration kRegisterRetry = absl::Milliseconds(200);

// Lives on the loop.
class SubnetLease {
 public:
  SubnetLease(const corev1::Node& node, const std::vector<IpPrefix>& previous,
              client::Client* client, Executor* loop,
              std::function<void(absl::StatusOr<std::vector<IpPrefix>>)> done)
      : node_(node),
        client_(client),
        loop_(loop),
        done_(std::move(done)),
        informer_(client, loop, api::ResourceOf<corev1::Node>(),
                  {.field_selector = "metadata.name=" + node.metadata().name()}) {
    informer_.AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr&) { Check(); });
    informer_.Start();
    After(kCutOffAfter, [this, previous] {
      if (!previous.empty() && !informer_.synced()) Finish(previous);
    });
    After(kLeaseDeadline, [this] {
      Finish(absl::DeadlineExceededError(absl::StrCat(
          "node ", node_.metadata().name(), " got no pod subnet within 30 seconds: ",
          informer_.synced() ? "the cluster's pod range may be used up; see `kubectl describe node`"
                             : "the API server does not answer")));
    });
  }
  ~SubnetLease() {
    *alive_ = false;
    for (const Executor::TimerId timer : timers_) loop_->Cancel(timer);
  }

 private:
  void After(absl::Duration delay, Executor::Task task) {
    timers_.push_back(loop_->PostAfter(delay, std::move(task)));
  }

  void Finish(absl::StatusOr<std::vector<IpPrefix>> result) {
    if (done_) std::exchange(done_, nullptr)(std::move(result));
  }

  void Check() {
    if (!informer_.synced() || writing_ || !done_) return;
    const api::ObjectPtr stored = informer_.Get("/" + node_.metadata().name());
    if (stored == nullptr)
      return Write(client::Write::Create(std::make_unique<corev1::Node>(node_)));
    const corev1::NodeSpec& spec = stored->As<corev1::Node>().spec();
    const std::string leased =
        spec.pod_cidrs_size() > 1 ? absl::StrJoin(spec.pod_cidrs(), ",") : spec.pod_cidr();
    if (!leased.empty()) return Finish(IpPrefix::ParseList(leased));
    if (stored->meta().labels().count(api::kPodNetworkLabel) != 0) return;
    auto labelled = stored->CopyAs<corev1::Node>();
    labelled->mutable_metadata()->MergeFrom(node_.metadata());
    Write(client::Write::Update(std::move(labelled)));
  }

  void Write(client::Write write) {
    writing_ = true;
    std::vector<client::Write> writes;
    writes.push_back(std::move(write));
    client_->Commit(client::By("kubelet", std::move(writes)), loop_,
                    [this, alive = alive_](const absl::StatusOr<client::WriteResult>& result) {
                      if (*alive) OnWritten(result.status());
                    });
  }

  void OnWritten(const absl::Status& status) {
    if (absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status)) return Finish(status);
    After(status.ok() ? absl::ZeroDuration() : kRegisterRetry, [this, written = status.ok()] {
      writing_ = false;
      // After a successful write the informer may not have the Node yet; its event follows.
      if (!written || !informer_.objects().empty()) Check();
    });
  }

  const corev1::Node& node_;
  client::Client* const client_;
  Executor* const loop_;
  std::function<void(absl::StatusOr<std::vector<IpPrefix>>)> done_;
  client::Informer informer_;
  std::vector<Executor::TimerId> timers_;
  bool writing_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

absl::StatusOr<std::vector<IpPrefix>> LeasePodSubnets(const corev1::Node& node,
                                                      const std::vector<IpPrefix>& previous,
                                                      client::Client* client, Executor* loop) {
  absl::StatusOr<std::vector<IpPrefix>> result;
  Notification done;
  std::unique_ptr<SubnetLease> lease;
  RunOnLoop(loop, [&] {
    lease = std::make_unique<SubnetLease>(node, previous, client, loop,
                                          [&](absl::StatusOr<std::vector<IpPrefix>> leased) {
                                            result = std::move(leased);
                                            done.Notify();
                                          });
  });
  if (lease == nullptr) return absl::UnavailableError("the node's event loop has stopped");
  done.WaitForNotification();
  RunOnLoop(loop, [&] { lease.reset(); });
  return result;
}

}  // namespace skiff::worker
