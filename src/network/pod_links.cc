#include "network/pod_links.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/pending_file.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::network {
namespace {

constexpr size_t kMaxKeptAddresses = 128;
constexpr char kPodInterface[] = "eth0";

uint32_t PodNumberCount(const NodeLayout& layout) {
  return static_cast<uint32_t>(layout.returning_address().value() - layout.pods.base.value()) -
         kFirstPodNumber;
}

}  // namespace

PodLinks::PodLinks(const NodeNamespace* node, Rtnetlink routing)
    : node_(node), lease_dir_(node->layout().state_dir + "/leases"), routing_(std::move(routing)) {}

absl::StatusOr<std::unique_ptr<PodLinks>> PodLinks::Open(const NodeNamespace* node) {
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open(node->inside()));
  std::unique_ptr<PodLinks> out(new PodLinks(node, std::move(routing)));
  std::error_code error;
  std::filesystem::create_directories(out->lease_dir_, error);
  if (error) return ErrnoStatus(error.value(), out->lease_dir_);
  MutexLock lock(&out->mutex_);
  absl::Status listed;
  for (const std::string& uid : ListDirectory(out->lease_dir_, &listed)) {
    // A name with an extension is a lease that was never completed.
    if (absl::StrContains(uid, '.')) continue;
    // An address whose lease could not be read would be given to a second pod.
    SKIFF_ASSIGN_OR_RETURN(const std::string text, ReadFileContents(out->lease_dir_ + "/" + uid));
    if (uint32_t number = 0; absl::SimpleAtoi(text, &number)) out->leases_[uid] = number;
  }
  SKIFF_RETURN_IF_ERROR(listed);
  return out;
}

// Numbers are given in a cycle, so that a released address is reused as late as possible.
absl::StatusOr<uint32_t> PodLinks::Lease(const std::string& pod_uid) {
  if (const auto known = leases_.find(pod_uid); known != leases_.end()) return known->second;
  std::set<uint32_t> taken;
  for (const auto& [uid, number] : leases_) taken.insert(number);
  for (const auto& kept : kept_) taken.insert(kept.second);
  const NodeLayout& smallest = *std::ranges::min_element(node_->layouts(), {}, PodNumberCount);
  const IpPrefix& subnet = smallest.pods;
  const uint32_t count = PodNumberCount(smallest);
  for (uint32_t i = 0; i < count; ++i) {
    const uint32_t number = kFirstPodNumber + next_;
    next_ = (next_ + 1) % count;
    if (taken.contains(number)) continue;
    const std::string path = absl::StrCat(lease_dir_, "/", pod_uid);
    SKIFF_RETURN_IF_ERROR(ReplaceFileContents(
        path, absl::StrCat(number), FileSync::kNone,
        {.mode = 0666, .error_context = "record the pod's address in " + path}));
    return leases_[pod_uid] = number;
  }
  if (!kept_.empty()) {
    kept_.pop_front();
    return Lease(pod_uid);
  }
  return absl::ResourceExhaustedError(
      absl::StrCat("every address of the pod subnet ", subnet.ToString(), " is taken: ", count,
                   " pods have one each; delete some, or give the node a larger subnet"));
}

absl::StatusOr<bool> PodLinks::KeepAddress(const std::string& pod_uid, const std::string& key,
                                           const std::set<std::string>& leaving) {
  MutexLock lock(&mutex_);
  const auto kept = std::find_if(kept_.rbegin(), kept_.rend(),
                                 [&key](const auto& each) { return each.first == key; });
  const auto has_key = [&](const std::string& uid) {
    return ReadFileContents(KeyPath(uid)).value_or("") == key;
  };
  if (!leases_.contains(pod_uid) && kept != kept_.rend()) {
    // The cycle makes a detour to that number.
    const uint32_t resume = std::exchange(next_, kept->second - kFirstPodNumber);
    kept_.erase(std::next(kept).base());
    Lease(pod_uid).IgnoreError();  // It is tried again below.
    next_ = resume;
  }
  if (!leases_.contains(pod_uid) && std::any_of(leaving.begin(), leaving.end(), has_key))
    return false;
  SKIFF_RETURN_IF_ERROR(Lease(pod_uid).status());
  if (!(std::ofstream(KeyPath(pod_uid)) << key << std::flush)) {
    return ErrnoStatus(errno, absl::StrCat("record the pod's address in ", KeyPath(pod_uid)));
  }
  return true;
}

absl::Status PodLinks::EnsurePair(uint32_t number, const NetworkNamespace& pod,
                                  Rtnetlink* pod_routing) {
  const NodeLayout& layout = node_->link_layout();
  const VethEnd outer{PodLinkName(number), MacFor(layout.router())};
  const VethEnd inner{kPodInterface, MacFor(layout.pods.base + number)};
  absl::Status added = routing_.AddVeth(outer, inner, pod, node_->mtu());
  if (!absl::IsAlreadyExists(added)) return added;
  if (routing_.GetLink(outer.name).ok() && pod_routing->GetLink(inner.name).ok()) {
    return absl::OkStatus();
  }
  // One end leads to an earlier pod or to an earlier namespace of this node.
  SKIFF_RETURN_IF_ERROR(routing_.DeleteLink(outer.name));
  SKIFF_RETURN_IF_ERROR(pod_routing->DeleteLink(inner.name));
  return routing_.AddVeth(outer, inner, pod, node_->mtu());
}

absl::Status PodLinks::PassGate(const std::string& pod_uid, Rtnetlink* pod_routing) {
  if (!gate_) return absl::OkStatus();
  uint32_t number = 0;
  {
    MutexLock lock(&mutex_);
    const bool leased = leases_.contains(pod_uid);
    SKIFF_ASSIGN_OR_RETURN(number, Lease(pod_uid));
    if (leased && pod_routing->GetLink(kPodInterface).ok() &&
        routing_.GetLink(PodLinkName(number)).ok()) {
      return absl::OkStatus();
    }
  }
  return gate_(pod_uid, number);
}

absl::StatusOr<PodAddress> PodLinks::Attach(const std::string& pod_uid, int64_t head_pid) {
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace pod, NetworkNamespace::OfProcess(head_pid));
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink pod_routing, Rtnetlink::Open(pod));
  SKIFF_RETURN_IF_ERROR(PassGate(pod_uid, &pod_routing));
  MutexLock lock(&mutex_);
  SKIFF_ASSIGN_OR_RETURN(const uint32_t number, Lease(pod_uid));
  SKIFF_RETURN_IF_ERROR(EnsurePair(number, pod, &pod_routing));
  SKIFF_ASSIGN_OR_RETURN(const Link outer, routing_.GetLink(PodLinkName(number)));
  SKIFF_ASSIGN_OR_RETURN(const Link inner, pod_routing.GetLink(kPodInterface));
  attached_[pod_uid] = {head_pid, pod.id()};
  // The pair may be from an earlier run, when the host's link had another MTU.
  const int mtu = node_->mtu();
  SKIFF_RETURN_IF_ERROR(routing_.SetUp(outer.index, mtu));
  SKIFF_RETURN_IF_ERROR(pod_routing.SetUp(inner.index, mtu));
  if (const NodeLayout* ipv4 = node_->LayoutOf(IpFamily::kIpv4)) {
    const Ip address = ipv4->pods.base + number;
    SKIFF_RETURN_IF_ERROR(routing_.SetRoute({IpPrefix::Of(address), outer.index}));
    SKIFF_RETURN_IF_ERROR(pod_routing.SetAddress(inner.index, address));
    SKIFF_RETURN_IF_ERROR(pod_routing.SetRoute({.link = inner.index, .gateway = ipv4->router()}));
  }
  SKIFF_RETURN_IF_ERROR(ConfigureIpv6(number, outer.index, inner.index, pod, &pod_routing));
  return AddressOf(number);
}

absl::StatusOr<PodAddress> PodLinks::Reserve(const std::string& pod_uid) {
  MutexLock lock(&mutex_);
  SKIFF_ASSIGN_OR_RETURN(const uint32_t number, Lease(pod_uid));
  return AddressOf(number);
}

PodAddress PodLinks::AddressOf(uint32_t number) const {
  const NodeLayout& layout = node_->layout();
  PodAddress given{(layout.pods.base + number).ToString(), AddressBits(layout.family()),
                   layout.router().ToString()};
  if (node_->layouts().size() > 1)
    given.secondary_ip = (node_->layouts()[1].pods.base + number).ToString();
  return given;
}

// Both ends get permanent neighbour entries, so the first packet waits for nothing.
absl::Status PodLinks::ConfigureIpv6(uint32_t number, int outer, int inner,
                                     const NetworkNamespace& pod, Rtnetlink* pod_routing) {
  const NodeLayout* const ipv6 = node_->LayoutOf(IpFamily::kIpv6);
  if (ipv6 == nullptr) return absl::OkStatus();
  const NodeLayout& link = node_->link_layout();
  const Ip address = ipv6->pods.base + number;
  SKIFF_RETURN_IF_ERROR(routing_.SetAddress(outer, RouterLinkLocal()));
  SKIFF_RETURN_IF_ERROR(routing_.SetNeighbour(outer, address, MacFor(link.pods.base + number)));
  SKIFF_RETURN_IF_ERROR(routing_.SetRoute({IpPrefix::Of(address), outer}));
  if (!pod_routing->SetAddress(inner, address).ok()) {
    // New namespaces start with IPv6 disabled if the kernel has ipv6.disable_ipv6=1.
    for (const char* name : {"lo", kPodInterface}) {
      SKIFF_RETURN_IF_ERROR(pod.SetSysctl(absl::StrCat("ipv6/conf/", name, "/disable_ipv6"), "0"));
    }
    SKIFF_RETURN_IF_ERROR(pod_routing->SetAddress(inner, address));
  }
  SKIFF_RETURN_IF_ERROR(pod_routing->SetNeighbour(inner, RouterLinkLocal(), MacFor(link.router())));
  // With a preferred source, the kernel skips source address selection for each connection.
  return pod_routing->SetRoute({IpPrefix::All(IpFamily::kIpv6), inner, RouterLinkLocal(), address});
}

absl::Status PodLinks::Release(const std::string& pod_uid) {
  const std::string key = ReadFileContents(KeyPath(pod_uid)).value_or("");
  if (unlink(KeyPath(pod_uid).c_str()) == 0 && leases_.contains(pod_uid)) {
    kept_.emplace_back(key, leases_.at(pod_uid));
    if (kept_.size() > kMaxKeptAddresses) kept_.pop_front();
  }
  const std::string path = absl::StrCat(lease_dir_, "/", pod_uid);
  if (unlink(path.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, path);
  leases_.erase(pod_uid);
  attached_.erase(pod_uid);
  return absl::OkStatus();
}

absl::Status PodLinks::Detach(const std::string& pod_uid) {
  std::string link;
  {
    MutexLock lock(&mutex_);
    const auto lease = leases_.find(pod_uid);
    if (lease == leases_.end()) return absl::OkStatus();
    link = PodLinkName(lease->second);
  }
  // Deleting a link waits for an RCU grace period; other pods start meanwhile.
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open(node_->inside()));
  SKIFF_RETURN_IF_ERROR(routing.DeleteLink(link));
  MutexLock lock(&mutex_);
  return Release(pod_uid);
}

absl::Status PodLinks::Retain(const std::set<std::string>& pod_uids) {
  MutexLock lock(&mutex_);
  std::set<uint32_t> kept;
  std::vector<std::string> gone;
  for (const auto& [uid, number] : leases_) {
    if (pod_uids.contains(uid)) {
      kept.insert(number);
    } else {
      gone.push_back(uid);
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Link> links, routing_.Links());
  for (const Link& link : links) {
    absl::string_view suffix = link.name;
    uint32_t number = 0;
    if (absl::ConsumePrefix(&suffix, kPodLinkPrefix) && absl::SimpleAtoi(suffix, &number) &&
        !kept.contains(number)) {
      SKIFF_RETURN_IF_ERROR(routing_.DeleteLink(link.name));
    }
  }
  for (const std::string& uid : gone) SKIFF_RETURN_IF_ERROR(Release(uid));
  return absl::OkStatus();
}

absl::Status PodLinks::UpdateMtuOf(uint32_t number, const Attached& pod) {
  const int mtu = node_->mtu();
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace space, NetworkNamespace::OfProcess(pod.head_pid));
  // The link exists only as long as the pod's namespace, so the ID cannot have been reused.
  SKIFF_ASSIGN_OR_RETURN(const Link outer, routing_.GetLink(PodLinkName(number)));
  if (outer.mtu == mtu || space.id() != pod.namespace_id) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink pod_routing, Rtnetlink::Open(space));
  SKIFF_ASSIGN_OR_RETURN(const Link inner, pod_routing.GetLink(kPodInterface));
  SKIFF_RETURN_IF_ERROR(pod_routing.SetUp(inner.index, mtu));
  return routing_.SetUp(outer.index, mtu);
}

absl::Status PodLinks::UpdateMtu() {
  MutexLock lock(&mutex_);
  absl::Status result;
  for (const auto& [uid, pod] : attached_) {
    result.Update(IgnoreMissing(UpdateMtuOf(leases_.at(uid), pod)));  // The pod may have ended.
  }
  return result;
}

bool PodLinks::HasLease(const std::string& pod_uid) const {
  MutexLock lock(&mutex_);
  return leases_.contains(pod_uid);
}

std::map<std::string, uint32_t> PodLinks::Numbers() const {
  MutexLock lock(&mutex_);
  return leases_;
}

absl::Status PodLinks::Remove() {
  SKIFF_RETURN_IF_ERROR(Retain({}));
  std::error_code error;
  std::filesystem::remove_all(lease_dir_, error);
  return error ? ErrnoStatus(error.value(), lease_dir_) : absl::OkStatus();
}

absl::Status RemoveLegacyBridge(const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open());
  if (!routing.GetLink(name).ok()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Link> links, routing.Links());
  for (const Link& link : links) {
    if (link.kind == "veth" &&
        (absl::StartsWith(link.name, name + "p") || link.name == name + "svc")) {
      SKIFF_RETURN_IF_ERROR(routing.DeleteLink(link.name));
    }
  }
  return routing.DeleteLink(name);
}

}  // namespace skiff::network
