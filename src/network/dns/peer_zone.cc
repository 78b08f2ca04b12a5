#include "network/dns/peer_zone.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/peer_names.h"
#include "k8s.io/api/core/v1/generated.pb.h"
#include "network/dns/zone.h"

namespace skiff::network::dns {
namespace {

constexpr uint32_t kPeerTtlSeconds = 1;
constexpr size_t kMostWaitingPeerQueries = 1024;
constexpr absl::Duration kLongestPeerSyncWait = absl::Seconds(2);

}  // namespace

PeerZone::PeerZone(const std::string& domain, client::Client* client, Executor* loop)
    : apex_(WireName(absl::StrCat(api::kPeerSubdomain, ".", domain))),
      client_(client),
      loop_(loop) {}

PeerZone::~PeerZone() { loop_->Cancel(wait_timer_); }

void PeerZone::Watch() {
  client::WatchOptions options;
  options.label_selector = api::kPeerNames;
  pods_ = std::make_unique<client::Informer>(client_, loop_, api::ResourceOf<corev1::Pod>(),
                                             std::move(options));
  pods_->AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before == nullptr && now == nullptr) return AnswerWaiting();
    directory_.Update(before, now);
  });
  wait_timer_ = loop_->PostAfter(kLongestPeerSyncWait, [this] { AnswerWaiting(); });
  pods_->Start();
}

void PeerZone::AnswerWaiting() {
  loop_->Cancel(std::exchange(wait_timer_, 0));
  for (const Waiting& each : std::exchange(waiting_, {})) each.done(Lookup(each.question));
}

void PeerZone::Resolve(const Question& question, std::function<void(Response)> done) {
  if (pods_ == nullptr) Watch();
  if (wait_timer_ == 0 || waiting_.size() >= kMostWaitingPeerQueries) return done(Lookup(question));
  waiting_.push_back({question, std::move(done)});
}

Response PeerZone::Lookup(const Question& question) const {
  Response response;
  if (!pods_->synced()) {
    response.rcode = Rcode::kServFail;
    return response;
  }
  response.authoritative = true;
  std::vector<absl::string_view> labels;
  for (absl::string_view rest = question.name; rest != apex_; rest = ParentName(rest)) {
    labels.push_back(FirstLabel(rest));
  }
  if (labels.size() < 2) return response;
  std::vector<std::string> addresses = directory_.Find(
      std::string(labels.back()), absl::StrJoin(labels.begin(), labels.end() - 1, "."));
  if (addresses.empty()) response.rcode = Rcode::kNxDomain;
  // Clients take the first address, so the pods that share a name come in random order.
  for (size_t left = addresses.size(); left > 0; --left) {
    std::swap(addresses[left - 1], addresses[loop_->rng().Below(left)]);
    const Record record = AddressRecord(question.name, addresses[left - 1]);
    if (record.owner.empty() || (question.type != record.type && question.type != kTypeAny)) {
      continue;
    }
    response.answer.push_back(MakeRr(record.owner, record.type, kPeerTtlSeconds, record.data));
  }
  return response;
}

}  // namespace skiff::network::dns
