#include <catch2/catch.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "docker/networks/endpoints.h"
#include "docker/networks/network.h"
#include "docker/ports/port_bindings.h"
#include "docker/volumes/mount_request.h"
#include "k8s.io/api/core/v1/generated.pb.h"
#include "network/dns/peer_directory.h"

namespace skiff::docker {
namespace {

ContainerRecord RecordWith(const char* host_config, const char* config = "{}") {
  ContainerRecord record;
  record.host_config = *Json::Parse(host_config);
  record.config = *Json::Parse(config);
  return record;
}

std::string PortsText(const absl::StatusOr<PortRequest>& request) {
  if (!request.ok()) return std::string(request.status().message());
  return absl::StrJoin(request->bindings, " ", [](std::string* out, const PortBinding& each) {
    absl::StrAppend(out, each.host_ip ? each.host_ip->ToString() : "*", ":", each.host_port, "-",
                    each.last_host_port, ">", each.port.ToString());
  });
}

TEST_CASE("port bindings are read in every form") {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"PortBindings":{"80":[{"HostPort":"8080"}]}})", "*:8080-8080>80/tcp"},
      {R"({"PortBindings":{"53/UDP":[{"HostIp":"::1","HostPort":"1-9"},{}]}})",
       "::1:1-9>53/udp *:0-0>53/udp"},
      {R"({"PortBindings":{"80/tcp":null}})", "*:0-0>80/tcp"},
      {R"({"PublishAllPorts":true,"PortBindings":{"2/tcp":[{"HostPort":"7"}]}})",
       "*:7-7>2/tcp *:0-0>1/tcp"},
      {R"({"PortBindings":{"0/tcp":[{}]}})", R"("0/tcp" is not PORT/PROTOCOL)"},
      {R"({"PortBindings":{"80/tcp":[{"HostPort":"65536"}]}})", R"("65536" is not a port)"},
      {R"({"PortBindings":{"80/tcp":[{"HostPort":"9-1"}]}})", R"("9-1" is not a port)"},
      {R"({"PortBindings":{"80/tcp":[{"HostIp":"localhost"}]}})", "is not an IP address"},
      {R"({"PortBindings":{"80/tcp":"8080"}})", "is not an array"},
      {R"({"PortBindings":{"80/sctp":[{}]}})", "HostConfig.PortBindings.80/sctp"},
  };
  for (const auto& [host, expected] : cases) {
    CHECK_THAT(PortsText(ParsePortRequest(RecordWith(host, R"({"ExposedPorts":{"1-2/tcp":{}}})"))),
               Catch::Matchers::Equals(expected) ||
                   (Catch::Matchers::Contains(expected) && !Catch::Matchers::Contains(">")));
  }
}

std::string MountsText(const absl::StatusOr<MountRequests>& requests) {
  if (!requests.ok()) return std::string(requests.status().message());
  return absl::StrJoin(requests->mounts, "; ", [](std::string* out, const MountRequest& each) {
    absl::StrAppend(out, each.type, " ", each.source, ">", each.target, each.read_only ? " ro" : "",
                    each.no_copy ? " nocopy" : "", " [", each.propagation,
                    absl::StrJoin(each.tmpfs_options, ","), "] ", each.size_bytes);
  });
}

TEST_CASE("mounts are read in every notation") {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"Binds":["/a/../b/:/c//d:ro,Z,rslave"]})", "bind /b>/c/d ro [rslave] 0"},
      {R"({"Binds":["v:/c:nocopy","/d"]})", "volume v>/c nocopy [] 0; volume >/d [] 0"},
      {R"({"Tmpfs":{"/t":"size=2K,exec,uid=5"}})", "tmpfs >/t [uid=5] 2048"},
      {R"({"Mounts":[{"Type":"tmpfs","Target":"/t","TmpfsOptions":{"Mode":448}}]})",
       "tmpfs >/t [noexec,mode=700] 0"},
      {R"({"ShmSize":4096})", "tmpfs >/dev/shm [noexec] 4096"},
      {R"({"ShmSize":67108864,"Memory":5})", ""},
  };
  for (const auto& [host, expected] : cases) {
    CHECK(MountsText(ParseMountRequests(RecordWith(host))) == expected);
  }
}

TEST_CASE("a malformed or unsupported mount is named") {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"Binds":[":/a"]})", "invalid volume specification"},
      {R"({"Binds":["/a:/b:nocopy"]})", "invalid mode: nocopy"},
      {R"({"Binds":["/a:b"]})", "must be absolute"},
      {R"({"Binds":["/a:/b/.."]})", "cannot be '/'"},
      {R"({"Tmpfs":{"/t":"size=99999999999999g"}})", "option size="},
      {R"({"Tmpfs":{"/t":"mode=999"}})", "option mode=999"},
      {R"({"Mounts":[{"Type":"npipe","Target":"/t"}]})", "npipe"},
      {R"({"Mounts":[{"Type":"volume","Target":"/t","TmpfsOptions":{"Mode":1}}]})", "TmpfsOptions"},
      {R"({"VolumeDriver":"other"})", "HostConfig.VolumeDriver"},
  };
  for (const auto& [host, expected] : cases) {
    CHECK_THAT(MountsText(ParseMountRequests(RecordWith(host))),
               Catch::Matchers::Contains(expected));
  }
}

TEST_CASE("a network's policy holds its record") {
  Network network = *ParseNetworkRequest(*Json::Parse(
      R"({"Name":"My Net","Internal":true,"Labels":{"a b":"c"},"IPAM":{"Driver":"default"}})"));
  network.id = std::string(64, 'a');
  const Network read = NetworkOfPolicy(api::Object::Make(PolicyOf(network, "docker")));
  CHECK(read.id == network.id);
  CHECK(read.name == "My Net");
  CHECK(read.internal);
  CHECK(read.labels == network.labels);
  CHECK(NetworkOfPolicy(api::Object::Make(BasePolicy("docker"))).id.empty());
}

// The pod's UID is its name, and its address is "at-NAME".
api::ObjectPtr PeerPod(const std::string& name, const std::vector<Endpoint>& endpoints,
                       bool running = true, const char* name_space = "docker") {
  ContainerRecord record;
  record.name = name;
  record.id = name + "-id";
  auto pod = std::make_unique<corev1::Pod>();
  pod->mutable_metadata()->set_uid(name);
  pod->mutable_metadata()->set_namespace_(name_space);
  pod->mutable_status()->add_pod_ips()->set_ip("at-" + name);
  if (running) pod->mutable_status()->add_container_statuses()->mutable_state()->mutable_running();
  SetEndpoints(record, endpoints, pod->mutable_metadata());
  return api::Object::Make(std::move(pod));
}

TEST_CASE("a name leads to the running peers on a shared network of the same namespace") {
  const api::ObjectPtr db = PeerPod("DB", {{"1", "back", {"store", "store"}, {}}});
  network::dns::PeerDirectory directory;
  for (const api::ObjectPtr& pod :
       {db, PeerPod("web", {{"1", "back", {}, {"/DB:/web/sql"}}, {"2", "front", {}, {}}}),
        PeerPod("proxy", {{"2", "front", {}, {}}}),
        PeerPod("starting", {{"1", "back", {"store"}, {}}}, /*running=*/false),
        PeerPod("foreign", {{"1", "back", {"store"}, {}}}, /*running=*/true, "other")}) {
    directory.Update(nullptr, pod);
  }
  const auto find = [&directory](const char* viewer, const char* name) {
    return absl::StrJoin(directory.Find(viewer, name), " ");
  };
  for (const char* name : {"db", "store", "store.back", "db-id", "sql"}) {
    CHECK(find("web", name) == "at-DB");
    CHECK(find("proxy", name).empty());
  }
  CHECK(find("web", "proxy") == "at-proxy");
  CHECK(find("web", "starting").empty());
  CHECK(find("starting", "starting") == "at-starting");
  CHECK(find("foreign", "store") == "at-foreign");
  CHECK(find("unknown", "db").empty());
  directory.Update(db, nullptr);
  CHECK(find("web", "store").empty());
}

}  // namespace
}  // namespace skiff::docker
