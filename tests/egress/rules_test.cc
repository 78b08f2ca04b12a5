// The syntax and the meaning of egress rules, and the bounds of the list of refusals.
#include <catch2/catch.hpp>
#include <string>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "api/egress.h"
#include "api/pod_isolation.h"
#include "client/node_features.h"
#include "network/egress/public_addresses.h"
#include "network/egress/refusal_log.h"
#include "sdk/egress/egress_options.h"

namespace skiff::network::egress {
namespace {

using api::EgressRules;

Ip At(const char* text) { return Ip::Parse(text).value(); }

TEST_CASE("destinations are read, and written in one form") {
  for (const auto& [given, written] : {std::pair{"Packages.Example.", "packages.example"},
                                       {"*.files.example:8443", "*.files.example:8443"},
                                       {"_srv.a-b", "_srv.a-b"},
                                       {"192.0.2.7:443", "192.0.2.7:443"},
                                       {"192.0.2.7/32", "192.0.2.7"},
                                       {"192.0.2.0/24:53", "192.0.2.0/24:53"},
                                       {"2001:DB8::7", "2001:db8::7"},
                                       {"[2001:db8::7]", "2001:db8::7"},
                                       {"[2001:db8::7]:443", "[2001:db8::7]:443"},
                                       {"[2001:db8::/32]:1", "[2001:db8::/32]:1"}}) {
    CAPTURE(given);
    const auto rules = EgressRules::Parse(absl::StrCat("allow ", given));
    REQUIRE(rules.ok());
    CHECK(rules->ToString() == absl::StrCat("allow ", written));
    CHECK(EgressRules::Parse(rules->ToString()).value() == *rules);
  }
}

TEST_CASE("malformed destinations and modes are rejected") {
  for (const char* given : {"",
                            "*",
                            "*.",
                            "a.*.b",
                            "*a.b",
                            ".a",
                            "a..b",
                            "a b",
                            "a,b",
                            "a:",
                            ":1",
                            "a:0",
                            "a:65536",
                            "a:+1",
                            "https://a",
                            "a/b",
                            "192.0.2",
                            "192.0.2.256",
                            "192.0.2.1/24",
                            "192.0.2.0/33",
                            "127.0.0.1",
                            "::1",
                            "[",
                            "[::2",
                            "[:",
                            "fe80::1%eth0",
                            "b\xc3\xbc.example"}) {
    CAPTURE(given);
    CHECK(absl::IsInvalidArgument(sdk::RulesOfEgress(Egress::Allow({given})).status()));
  }
  for (const char* text : {"", "open", "public a", "a.example"}) {
    CHECK_FALSE(EgressRules::Parse(text).ok());
  }
  Egress many = Egress::Allow(std::vector<std::string>(api::kMaxEgressDestinations, "a"));
  CHECK(sdk::RulesOfEgress(many).ok());
  many.allow.emplace_back("b");
  CHECK_FALSE(sdk::RulesOfEgress(many).ok());
}

TEST_CASE("a name matches itself, and a wildcard the names below it") {
  const EgressRules rules = *EgressRules::Parse("allow a.example *.files.example b.example:443");
  for (const auto& [name, port, listed] : {std::tuple{"a.example", 80, true},
                                           {"x.a.example", 80, false},
                                           {"aa.example", 80, false},
                                           {"a.example.org", 80, false},
                                           {"x.files.example", 1, true},
                                           {"x.y.files.example", 1, true},
                                           {"files.example", 1, false},
                                           {"xfiles.example", 1, false},
                                           {".files.example", 1, false},
                                           {"a/b.files.example", 1, false},
                                           {"b.example", 443, true},
                                           {"b.example", 80, false}}) {
    CAPTURE(name, port);
    CHECK(rules.ListsName(name, port) == listed);
  }
  CHECK(rules.ListsName("b.example", std::nullopt));
}

TEST_CASE("public addresses exclude special ranges and all that is the cluster's") {
  const PublicAddresses addresses{*IpPrefix::ParseList("198.51.100.0/25,2001:db8:1::/48"),
                                  {At("203.0.113.1"), At("2001:db8::1")}};
  for (const char* text : {"0.0.0.0",
                           "10.0.0.1",
                           "100.64.0.0",
                           "100.100.100.200",
                           "100.127.255.255",
                           "127.0.0.1",
                           "168.63.129.16",
                           "169.254.0.1",
                           "169.254.169.254",
                           "172.16.0.0",
                           "172.31.255.255",
                           "192.0.0.192",
                           "192.168.1.1",
                           "198.18.0.1",
                           "224.0.0.1",
                           "255.255.255.255",
                           "::",
                           "::1",
                           "::ffff:10.0.0.1",
                           "64:ff9b::a00:1",
                           "2001::1",
                           "2002:a00:1::",
                           "fd00:ec2::254",
                           "fe80::1",
                           "ff02::1",
                           "198.51.100.127",
                           "203.0.113.1",
                           "2001:db8::1",
                           "2001:db8:1::5"}) {
    CAPTURE(text);
    CHECK_FALSE(addresses.Contains(At(text)));
  }
  for (const char* text : {"9.255.255.255", "11.0.0.0", "100.63.255.255", "100.128.0.0",
                           "172.32.0.0", "198.51.100.128", "223.255.255.255", "2001:db8::2"}) {
    CAPTURE(text);
    CHECK(addresses.Contains(At(text)));
  }
  for (const auto& [rules, address, port, forwards] :
       {std::tuple{"none", "192.0.2.7", 443, false},
        {"all", "10.0.0.1", 0, true},
        {"public", "192.0.2.7", 0, true},
        {"public", "10.0.0.1", 80, false},
        {"allow a.example", "192.0.2.7", 443, false},
        {"allow 192.0.2.7:443", "192.0.2.7", 443, true},
        {"allow 192.0.2.7:443", "192.0.2.7", 0, false},
        {"allow 10.0.0.0/8", "10.1.2.3", 0, true},
        {"allow 0.0.0.0/0", "2001:db8::2", 80, false}}) {
    CAPTURE(rules, address, port);
    CHECK(addresses.Forwards(*EgressRules::Parse(rules), At(address), port) == forwards);
  }
}

TEST_CASE("a filtered pod without readable rules reaches nothing, and needs a current node") {
  corev1::Pod pod;
  CHECK(api::EgressRulesOf(pod.metadata()).mode == EgressRules::Mode::kAll);
  REQUIRE(sdk::ApplyEgress(Egress::Public(), pod.mutable_metadata(), pod.mutable_spec()).ok());
  CHECK(api::EgressRulesOf(pod.metadata()).mode == EgressRules::Mode::kPublic);
  auto& annotations = *pod.mutable_metadata()->mutable_annotations();
  annotations[api::kEgressAnnotation] = "a later syntax";
  CHECK(api::EgressRulesOf(pod.metadata()) == EgressRules());
  annotations.erase(api::kEgressAnnotation);
  CHECK(api::EgressRulesOf(pod.metadata()) == EgressRules());

  corev1::Node node;
  node.mutable_status()->mutable_node_info()->set_container_runtime_version("skiff://0.2.0");
  CHECK((client::FeaturesNeededBy(pod) & client::FeaturesLackedBy(node)).any());
  client::DeclareNodeFeatures(node.mutable_status());
  CHECK((client::FeaturesNeededBy(pod) & client::FeaturesLackedBy(node)).none());
}

TEST_CASE("the JSON forms of a network") {
  const auto parse = [](const char* text) {
    return sdk::ParseEgress(*api::JsonValue::Parse(text));
  };
  for (const char* text :
       {"true", "false", R"("public")", R"({"allow":[]})", R"({"allow":["a"]})"}) {
    CHECK(sdk::EncodeEgress(parse(text).value()).ToString() == text);
  }
  for (const char* text :
       {"null", "1", R"("all")", "{}", R"(["a"])", R"({"allow":"a"})", R"({"allow":[1]})",
        R"({"allow":["a b"]})", R"({"allow":[],"deny":[]})"}) {
    CAPTURE(text);
    CHECK_FALSE(parse(text).ok());
  }
}

TEST_CASE("the list of refusals is bounded and printable, and survives in the annotation") {
  const absl::Time time = absl::FromUnixSeconds(1000);
  RefusalLog log;
  log.Add("dns", "a\x1b[2J\n" + std::string(1000, 'x'), 1, time);
  for (int i = 0; i < 150; ++i) log.Add("tcp", absl::StrCat("192.0.2.1:", i), 2, time);
  log.Add("tcp", "192.0.2.1:0", 1, time + absl::Seconds(5));
  metav1::ObjectMeta pod;
  (*pod.mutable_annotations())[api::kEgressReportAnnotation] = log.report().Encode();
  RefusalLog restored;
  restored.Merge(api::EgressReport::Of(pod));
  const api::EgressReport& report = restored.report();
  REQUIRE(report.refusals.size() == RefusalLog::kMaxEntries);
  CHECK(report.refusals[0].destination == "a?[2J?" + std::string(254, 'x'));
  CHECK(report.refusals[1].count == 3);
  CHECK(report.refusals[1].last_time == time + absl::Seconds(5));
  CHECK(report.unlisted == 2 * 51);
}

}  // namespace
}  // namespace skiff::network::egress
