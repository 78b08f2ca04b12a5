// A node's namespace and its pod links: addresses, reachability, repair and removal.
#include "network/pod_links.h"

#include "absl/strings/match.h"
#include "tests/network/netns_fixture.h"

namespace skiff::network {
namespace {

using Names = std::vector<std::string>;

TEST_CASE("PodsGetAddressesOfTheSubnet") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const FakePod a, b;
  const PodAddress first = node.Attach("a", a);
  CHECK(first.ip == "10.99.7.2");
  CHECK(first.prefix_length == 32);
  CHECK(first.gateway == "10.99.7.0");
  CHECK(node.Attach("b", b).ip == "10.99.7.3");
  CHECK(node.Attach("a", a).ip == "10.99.7.2");
  CHECK(node.LinkNames() == Names{"host0", "pod2", "pod3"});
  CHECK(ScratchHost::LinkNames() == Names{node.space->name()});
}

TEST_CASE("APodWithAKeyGetsTheAddressOfItsPredecessor") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const FakePod a, b, c;
  std::string ip;
  {
    const TestNode node = host.Open();
    CHECK(node.pods->KeepAddress("old", "shop/db", {}).value());
    ip = node.Attach("old", a).ip;
  }
  const TestNode node = host.Open();
  CHECK_FALSE(node.pods->KeepAddress("new", "shop/db", {"old"}).value());
  CHECK(node.pods->Detach("old").ok());
  CHECK(node.pods->KeepAddress("other", "blog/db", {"old"}).value());
  CHECK(node.Attach("other", b).ip != ip);
  CHECK(node.pods->KeepAddress("new", "shop/db", {"old"}).value());
  CHECK(node.Attach("new", c).ip == ip);
}

TEST_CASE("PodsReachEachOtherAndTheHostReachesThem") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const FakePod a, b;
  const std::string ip_a = node.Attach("a", a).ip;
  const std::string ip_b = node.Attach("b", b).ip;
  CHECK(Reaches(a.Socket(), b.Socket(), ip_b));
  CHECK(Reaches(b.Socket(), a.Socket(), ip_a));
  CHECK(Reaches(a.Socket(), a.Socket(), ip_a));
  CHECK(Reaches(HostSocket(), a.Socket(), ip_a));
  CHECK(Reaches(b.Socket(), HostSocket(), "10.99.7.1"));
}

TEST_CASE("RemovingOneNodeLeavesAnotherAsItIs") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode one = host.Open(host.Layout("10.99.7.0/24", "node-0"));
  const TestNode two = host.Open(host.Layout("10.99.8.0/24", "node-1"));
  const FakePod a, b;
  one.Attach("a", a);
  const std::string ip = two.Attach("b", b).ip;
  CHECK(ip == "10.99.8.2");
  CHECK(Reaches(a.Socket(), b.Socket(), ip));
  CHECK(one.space->Remove() == absl::OkStatus());
  CHECK(Reaches(HostSocket(), b.Socket(), ip));
}

TEST_CASE("AddressIsGivenBackAndTakenLast") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open(host.Layout("10.99.7.0/29"));  // Five pods.
  const FakePod pod;
  CHECK(node.Attach("a", pod).ip == "10.99.7.2");
  CHECK(node.pods->Detach("a") == absl::OkStatus());
  CHECK(node.pods->Detach("a") == absl::OkStatus());
  CHECK(node.LinkNames() == Names{"host0"});
  for (const char* ip : {"10.99.7.3", "10.99.7.4", "10.99.7.5", "10.99.7.6", "10.99.7.2"}) {
    CHECK(node.Attach("next", pod).ip == ip);
    CHECK(node.pods->Detach("next") == absl::OkStatus());
  }
}

TEST_CASE("AddressOfALivingPodIsNotGivenToAnother") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const FakePod a, b, c;
  {
    const TestNode node = host.Open();
    CHECK(node.space->created());
    node.Attach("a", a);
    node.Attach("b", b);
  }
  CHECK(Reaches(b.Socket(), a.Socket(), "10.99.7.2"));
  const TestNode node = host.Open();
  CHECK_FALSE(node.space->created());
  CHECK(node.Attach("c", c).ip == "10.99.7.4");
  CHECK(node.Attach("b", b).ip == "10.99.7.3");
  CHECK(Reaches(c.Socket(), b.Socket(), "10.99.7.3"));
}

TEST_CASE("FullSubnetIsAClearError") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open(host.Layout("10.99.7.0/30"));  // One pod.
  const FakePod a, b;
  CHECK(node.Attach("a", a).ip == "10.99.7.2");
  const auto full = node.pods->Attach("b", b.pid());
  CHECK(absl::IsResourceExhausted(full.status()));
  CHECK(full.status().message() ==
        "every address of the pod subnet 10.99.7.0/30 is taken: 1 pods have one each; delete some, "
        "or give the node a larger subnet");
  CHECK(node.pods->Detach("a") == absl::OkStatus());
  CHECK(node.Attach("b", b).ip == "10.99.7.2");
}

TEST_CASE("LeaseThatCannotBeWrittenGivesNoAddress") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const FakePod a;
  std::filesystem::create_directories(node.lease_dir() + "/a/x");
  CHECK_FALSE(node.pods->Attach("a", a.pid()).ok());
  CHECK(node.LinkNames() == Names{"host0"});
}

TEST_CASE("LinkThatWasDeletedIsMadeAgain") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const FakePod a, b;
  const std::string ip = node.Attach("a", a).ip;
  node.Attach("b", b);
  CHECK(node.space->inside_routing().DeleteLink("pod2") == absl::OkStatus());
  CHECK(node.Attach("a", a).ip == ip);
  CHECK(Reaches(b.Socket(), a.Socket(), ip));
}

TEST_CASE("UplinkThatWasDeletedIsMadeAgain") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const FakePod a;
  const std::string ip = node.Attach("a", a).ip;
  CHECK(ScratchHost::Routing().DeleteLink(node.space->name()) == absl::OkStatus());
  CHECK(node.space->Reconcile() == absl::OkStatus());
  CHECK(Reaches(HostSocket(), a.Socket(), ip));
}

TEST_CASE("PodsAreReconnectedToANewNamespace") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const FakePod a;
  const TestNode old = host.Open();
  const std::string ip = old.Attach("a", a).ip;
  CHECK(NetworkNamespace::Unpin("/run/" + old.space->name() + ".netns") == absl::OkStatus());
  const TestNode node = host.Open();
  CHECK(node.space->created());
  CHECK(node.Attach("a", a).ip == ip);
  CHECK(Reaches(HostSocket(), a.Socket(), ip));
}

TEST_CASE("UplinkHasAFixedHardwareAddress") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  // The /sys of this process shows the namespace that it was mounted in, so this uses an ioctl.
  const UniqueFd fd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq request{};
  node.space->name().copy(request.ifr_name, IFNAMSIZ - 1);
  REQUIRE(ioctl(fd.get(), SIOCGIFHWADDR, &request) == 0);
  CHECK(std::memcmp(request.ifr_hwaddr.sa_data, "\x0a\x58\x0a\x63\x07\x01", 6) == 0);
}

TEST_CASE("DeadPodsLoseTheirAddressesAndLinks") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const FakePod a, b, c;
  node.Attach("a", a);
  node.Attach("b", b);
  // A pod link whose lease is lost, and a link that is not a pod's.
  const auto other = NetworkNamespace::OfProcess(c.pid());
  Rtnetlink& routing = node.space->inside_routing();
  REQUIRE(routing.AddVeth({"pod77", MacFor(Ip::V4(1))}, {"eth0", MacFor(Ip::V4(2))}, *other, 1500)
              .ok());
  REQUIRE(routing.AddVeth({"podium", MacFor(Ip::V4(1))}, {"eth1", MacFor(Ip::V4(2))}, *other, 1500)
              .ok());
  CHECK(node.pods->Retain({"b"}) == absl::OkStatus());
  CHECK(node.LinkNames() == Names{"host0", "pod3", "podium"});
  CHECK_FALSE(std::filesystem::exists(node.lease_dir() + "/a"));
  CHECK(std::filesystem::exists(node.lease_dir() + "/b"));
  CHECK(Reaches(HostSocket(), b.Socket(), "10.99.7.3"));
}

TEST_CASE("PodThatCameBackUnderTheSameNameKeepsItsAddress") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  FakePod before;
  const std::string ip = node.Attach("a", before).ip;
  before.Kill();
  const FakePod after;
  CHECK(node.Attach("a", after).ip == ip);
  CHECK(Reaches(HostSocket(), after.Socket(), ip));
}

TEST_CASE("RemovedNodeLeavesNothing") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const FakePod a;
  node.Attach("a", a);
  for (int i = 0; i < 2; ++i) {
    CHECK(node.pods->Remove() == absl::OkStatus());
    CHECK(node.space->Remove() == absl::OkStatus());
  }
  CHECK(ScratchHost::LinkNames().empty());
  CHECK(ScratchHost::Routing().Routes()->empty());
  CHECK_FALSE(std::filesystem::exists(node.lease_dir()));
  CHECK_FALSE(std::filesystem::exists("/run/" + node.space->name() + ".netns"));
}

TEST_CASE("NamespaceOfADeletedStateDirectoryIsRemovedByTheNextNode") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const std::string name = host.Open(host.Layout("10.99.7.0/24", "gone")).space->name();
  const TestNode running = host.Open(host.Layout("10.99.8.0/24", "running"));
  std::filesystem::remove_all(host.dir() + "/gone");
  std::filesystem::remove_all(host.dir() + "/running");
  const TestNode node = host.Open(host.Layout("10.99.9.0/24"));
  CHECK(ScratchHost::LinkNames() == Names{running.space->name(), node.space->name()});
  CHECK_FALSE(std::filesystem::exists("/run/" + name + ".netns"));
}

TEST_CASE("BadLayoutsAreNamed") {
  for (const char* subnet : {"", "10.99.7.0", "10.99.7.0/33", "ten/24"}) {
    const auto parsed = Subnet::Parse(subnet);
    CHECK(absl::IsInvalidArgument(parsed.status()));
    CHECK(absl::StrContains(parsed.status().message(), absl::StrCat("subnet \"", subnet, "\"")));
  }
  CHECK(absl::StrContains(Subnet::Parse("10.99.7.9/24").status().message(), "want 10.99.7.0/24"));
  if (!IsRoot()) return;
  const ScratchHost host;
  CHECK(absl::IsInvalidArgument(NodeNamespace::Open(host.Layout("10.0.0.0/8")).status()));
  NodeLayout elsewhere = host.Layout();
  elsewhere.underlay = *Ip::Parse("192.0.2.7");
  CHECK(absl::StrContains(NodeNamespace::Open(elsewhere).status().message(), "192.0.2.7"));
  CHECK(ScratchHost::LinkNames().empty());
}

TEST_CASE("PodThatIsGoneIsAnError") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  FakePod pod;
  const pid_t pid = pod.pid();
  pod.Kill();
  CHECK(absl::IsNotFound(node.pods->Attach("a", pid).status()));
  CHECK(std::filesystem::is_empty(node.lease_dir()));
}

TEST_CASE("UpdateMtuChangesRunningPodsAndSkipsEndedOnes") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  FakePod ended;
  const FakePod running;
  node.Attach("ended", ended);
  node.Attach("running", running);
  ended.Kill();
  node.space->SetMtu(1300);
  CHECK(node.pods->UpdateMtu() == absl::OkStatus());
  CHECK(node.space->inside_routing().GetLink("pod3")->mtu == 1300);
  CHECK(Rtnetlink::Open(*NetworkNamespace::OfProcess(running.pid()))->GetLink("eth0")->mtu == 1300);
}

TEST_CASE("MissingLinksAreNotFoundOrNothingToDelete") {
  if (!IsRoot()) return;
  const ScratchHost host;
  Rtnetlink routing = ScratchHost::Routing();
  CHECK(absl::IsNotFound(routing.GetLink("nosuch0").status()));
  CHECK(routing.GetLink("lo")->index == 1);
  CHECK(routing.DeleteLink("nosuch0") == absl::OkStatus());
  CHECK(absl::IsNotFound(routing.SetUp(4242)));
}

TEST_CASE("ReconcileMayBeRepeated") {
  if (!IsRoot()) return;
  const ScratchHost host;
  const TestNode node = host.Open();
  const size_t routes = ScratchHost::Routing().Routes()->size();
  CHECK(node.space->Reconcile() == absl::OkStatus());
  CHECK(ScratchHost::Routing().Routes()->size() == routes);
}

}  // namespace
}  // namespace skiff::network
