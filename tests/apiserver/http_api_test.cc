// The Kubernetes API over the wire, as its clients see it.
#include "api/codec.h"
#include "api/json_value.h"
#include "tests/apiserver/http_fixture.h"

namespace skiff::apiserver::http {
namespace {

constexpr char kCm[] = "/api/v1/namespaces/default/configmaps";
constexpr char kDeployments[] = "/apis/apps/v1/namespaces/default/deployments";
constexpr char kMerge[] = "Content-Type: application/merge-patch+json\r\n";
constexpr char kProtobuf[] = "application/vnd.kubernetes.protobuf";

std::string ConfigMap(absl::string_view name, absl::string_view more = "") {
  return absl::StrCat(R"({"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":")", name, "\"}",
                      more, "}");
}

const char kDeployment[] = R"(
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: c, image: nginx}]}
)";

api::JsonValue Parse(const std::string& json) {
  auto value = api::JsonValue::Parse(json);
  INFO(json);
  REQUIRE(value.ok());
  return *std::move(value);
}

void CheckStatus(const RawClient::Answer& answer, int code, absl::string_view reason,
                 absl::string_view message) {
  INFO(answer.body);
  CHECK(answer.status == code);
  CHECK(absl::StrContains(answer.body, R"("kind":"Status")"));
  CHECK(absl::StrContains(answer.body, absl::StrCat("\"reason\":\"", reason, "\"")));
  CHECK(absl::StrContains(answer.body, message));
}

TEST_CASE("AnObjectLivesAndDies") {
  ServedApi api;
  RawClient client(api.port());
  const auto created = client.Ask("POST", kCm, ConfigMap("a", R"(,"data":{"k":"v"})"));
  CHECK(created.status == 201);
  const auto got = client.Ask("GET", absl::StrCat(kCm, "/a"));
  CHECK(got.status == 200);
  CHECK(got.body == created.body);
  const auto patched =
      client.Ask("PATCH", absl::StrCat(kCm, "/a"), R"({"data":{"k":null,"n":"1"}})", kMerge);
  CHECK(patched.status == 200);
  CHECK(absl::StrContains(patched.body, R"("data":{"n":"1"})"));
  const auto stale = client.Ask("PUT", absl::StrCat(kCm, "/a"), created.body);
  CheckStatus(stale, 409, "Conflict", "the object has been modified");
  CHECK(client.Ask("PUT", absl::StrCat(kCm, "/a"), ConfigMap("a")).status == 200);
  const auto gone = client.Ask("DELETE", absl::StrCat(kCm, "/a"),
                               R"({"kind":"DeleteOptions","apiVersion":"v1"})");
  CHECK(gone.status == 200);
  CHECK(absl::StrContains(gone.body, R"("status":"Success")"));
  CheckStatus(client.Ask("GET", absl::StrCat(kCm, "/a")), 404, "NotFound",
              R"(configmaps \"a\" not found)");
}

TEST_CASE("WrongRequestsSayWhatIsWrong") {
  ServedApi api;
  RawClient client(api.port());
  CHECK(client.Ask("GET", "/nowhere").body == "404 page not found\n");
  CHECK(client.Ask("POST", "/").status == 405);
  CHECK(client.Ask("POST", "/livez").status == 405);
  CHECK(client.Ask("GET", "/apis/none").body == "404 page not found\n");
  CHECK(client.Ask("GET", "/apis/none/v1/foos").body == "404 page not found\n");
  for (const char* path : {"/api/v2", "/api/v1/foos", "/apis/apps/v9", "/apis/apps/v9/deployments",
                           "/api/v1/pods/x", "/api/v1/namespaces/d/pods/x/none",
                           "/api/v1/namespaces/d/pods/x/log/y", "/openapi/v3/apis/none"}) {
    INFO(path);
    CheckStatus(client.Ask("GET", path), 404, "NotFound",
                "the server could not find the requested resource");
  }
  CheckStatus(client.Ask("POST", "/api"), 405, "MethodNotAllowed", "");
  CheckStatus(client.Ask("PUT", kCm, ConfigMap("x")), 405, "MethodNotAllowed", "");
  CheckStatus(client.Ask("BREW", kCm), 405, "MethodNotAllowed", "");
  CheckStatus(client.Ask("DELETE", "/api/v1/namespaces"), 405, "MethodNotAllowed", "");
  CheckStatus(client.Ask("GET", kCm, "", "Accept: text/html\r\n"), 406, "NotAcceptable", "");
  CheckStatus(client.Ask("POST", kCm, "x", "Content-Type: text/csv\r\n"), 415,
              "UnsupportedMediaType", "application/json, application/yaml, ");
  CheckStatus(client.Ask("PATCH", absl::StrCat(kCm, "/x"), "{}"), 415, "UnsupportedMediaType", "");
  CheckStatus(client.Ask("POST", kCm, "{\"a\":"), 400, "BadRequest", "line 1");
  CheckStatus(client.Ask("POST", kCm), 400, "BadRequest", "");
  CheckStatus(client.Ask("POST", kCm, "a: [", "Content-Type: application/yaml\r\n"), 400,
              "BadRequest", "line");
  CheckStatus(client.Ask("POST", kCm, R"({"kind":"Pod","apiVersion":"v1"})"), 400, "BadRequest",
              "does not match the expected kind (ConfigMap)");
  // Its fields are not what is wrong with an object of another kind.
  CheckStatus(client.Ask("POST", kCm, R"({"metadata":5,"kind":"Pod","apiVersion":"v1"})"), 400,
              "BadRequest", "does not match the expected kind (ConfigMap)");
  CheckStatus(client.Ask("POST", kCm, R"({"metadata":5,"kind":"ConfigMap"})"), 400, "BadRequest",
              "json: cannot unmarshal number");
  CheckStatus(client.Ask("POST", kCm, std::string("k8s\0\xff\xff", 6),
                         absl::StrCat("Content-Type: ", kProtobuf, "\r\n")),
              400, "BadRequest", "");
  CheckStatus(client.Ask("POST", kCm, ConfigMap("Not_A_Label")), 422, "Invalid", "metadata.name");
  for (const char* query : {"?limit=x", "?labelSelector=a%20in%20(", "?fieldSelector=no.such=1",
                            "?resourceVersion=x", "?continue=zzz", "?watch=1&timeoutSeconds=x"}) {
    INFO(query);
    CheckStatus(client.Ask("GET", absl::StrCat(kCm, query)), 400, "BadRequest", "");
  }
  CheckStatus(client.Ask("POST", absl::StrCat(kCm, "?dryRun=Some"), ConfigMap("x")), 422, "Invalid",
              "dryRun");
  for (const char* path : {kCm, "/version", "/apis", "/healthz"}) {
    INFO(path);
    CheckStatus(client.Ask("GET", absl::StrCat(path, "?timeout=never")), 400, "BadRequest",
                "invalid timeout specified in the request URL - time: invalid duration");
  }
}

TEST_CASE("HealthIsThereAsMetrics") {
  ServedApi api;
  RawClient client(api.port());
  const auto answer = client.Ask("GET", "/metrics/slis");
  CHECK(answer.status == 200);
  CHECK(absl::StrContains(answer.body, R"(kubernetes_healthcheck{name="etcd",type="readyz"} 1)"));
}

TEST_CASE("WhoeverIsRefusedLearnsThatTheKindIsDeprecated") {
  ServedApi api;
  RawClient client(api.port());
  const std::string home = "/api/v1/namespaces/default/";
  CHECK(absl::StrContains(client.Ask("DELETE", home + "endpoints/none").head,
                          "v1 Endpoints is deprecated in v1.33+"));
  CHECK_FALSE(absl::StrContains(client.Ask("DELETE", home + "pods/none").head, "Warning"));
}

TEST_CASE("APathInANamespaceNamesNoNamespaces") {
  ServedApi api;
  RawClient client(api.port());
  CHECK(client.Ask("GET", "/api/v1/namespaces/default").status == 200);
  CHECK(client.Ask("GET", "/api/v1/namespaces/default/namespaces").status == 404);
  CHECK(client.Ask("GET", "/api/v1/namespaces/default/nodes").status == 404);
}

TEST_CASE("PeopleGetJsonInLines") {
  ServedApi api;
  RawClient client(api.port());
  client.Ask("POST", kCm, ConfigMap("a", R"(,"data":{"k":"{\"x\": [1]}"})"));
  const std::string path = absl::StrCat(kCm, "/a");
  const std::string plain = client.Ask("GET", path).body;
  const std::string curls = client.Ask("GET", path, "", "User-Agent: curl/8.5\r\n").body;
  CHECK(absl::StrContains(curls, "\n  \"data\": {\n    \"k\": \"{\\\"x\\\": [1]}\"\n  }"));
  CHECK(Parse(curls).ToString() == Parse(plain).ToString());
  CHECK(client.Ask("GET", path + "?pretty=true").body == curls);
  CHECK(client.Ask("GET", path + "?pretty=0", "", "User-Agent: curl/8.5\r\n").body == plain);
}

TEST_CASE("APageOfAnotherSiteIsRefused") {
  ServedApi api;
  const auto status = [&](absl::string_view host, absl::string_view more = "") {
    RawClient client(api.port());
    client.Send(absl::StrCat("GET ", kCm, " HTTP/1.1\r\nHost: ", host, "\r\n", more, "\r\n"));
    return client.ReadUntil("\r\n").substr(9, 3);
  };
  CHECK(status("localhost:80") == "200");
  CHECK(status("127.0.0.1:80") == "200");
  CHECK(status("[::1]:80", "Origin: http://[::1]:80\r\n") == "200");
  CHECK(status("localhost", "Origin: https://example.com\r\n") == "403");
  CHECK(status("localhost", "Origin: null\r\n") == "403");
  CHECK(status("rebound.example.com") == "403");
}

TEST_CASE("WhatHasNoNamespaceIsNotFoundInOne") {
  ServedApi api;
  RawClient client(api.port());
  CHECK(client.Ask("GET", "/api/v1/namespaces/default/nodes").status == 404);
  CHECK(client.Ask("GET", "/api/v1/configmaps/a").status == 404);
}

TEST_CASE("UnknownFieldsAreTreatedAsAsked") {
  ServedApi api;
  RawClient client(api.port());
  const std::string body = ConfigMap("u", R"(,"dta":{})");
  CheckStatus(client.Ask("POST", absl::StrCat(kCm, "?fieldValidation=Strict"), body), 400,
              "BadRequest", R"(unknown field \"dta\")");
  const auto warned = client.Ask("POST", absl::StrCat(kCm, "?dryRun=All"), body);
  CHECK(warned.status == 201);
  CHECK(absl::StrContains(warned.head, R"(Warning: 299 - "unknown field \"dta\"")"));
  const auto ignored =
      client.Ask("POST", absl::StrCat(kCm, "?dryRun=All&fieldValidation=Ignore"), body);
  CHECK_FALSE(absl::StrContains(ignored.head, "Warning"));
  // Dry runs left nothing behind.
  CHECK(client.Ask("GET", absl::StrCat(kCm, "/u")).status == 404);
}

TEST_CASE("WhatAPatchSaysTwiceIsToldAsAsked") {
  ServedApi api;
  RawClient client(api.port());
  const std::string path = absl::StrCat(kCm, "/a");
  REQUIRE(client.Ask("POST", kCm, ConfigMap("a")).status == 201);
  const std::string merge = R"({"data":{"k":"1","k":"2"}})";
  const auto warned = client.Ask("PATCH", path, merge, kMerge);
  CHECK(absl::StrContains(warned.body, R"("data":{"k":"2"})"));
  CHECK(absl::StrContains(warned.head, R"(Warning: 299 - "duplicate field \"data.k\"")"));
  CheckStatus(client.Ask("PATCH", path + "?fieldValidation=Strict", merge, kMerge), 422, "Invalid",
              R"(strict decoding error: duplicate field \"data.k\")");
  const auto ignored = client.Ask("PATCH", path + "?fieldValidation=Ignore", merge, kMerge);
  CHECK_FALSE(absl::StrContains(ignored.head, "Warning"));
  const std::string operation = R"([{"op":"add","path":"/data/k","path":"/data/n","value":"3"}])";
  const auto operated =
      client.Ask("PATCH", path, operation, "Content-Type: application/json-patch+json\r\n");
  CHECK(absl::StrContains(operated.head,
                          R"(Warning: 299 - "json patch duplicate field \"[0].path\"")"));
}

TEST_CASE("WhatYamlSaysTwiceIsToldWithItsLine") {
  ServedApi api;
  RawClient client(api.port());
  const std::string path = "/api/v1/namespaces/default/configmaps";
  const std::string yaml = "metadata:\n  name: a\ndata:\n  x: \"1\"\n  x: \"2\"\nmore: 1\n";
  const std::string type = "Content-Type: application/yaml\r\n";
  CheckStatus(
      client.Ask("POST", absl::StrCat(path, "?fieldValidation=Strict"), yaml, type), 400,
      "BadRequest",
      R"(strict decoding error: yaml: unmarshal errors:\n  line 5: key \"x\" already set in )"
      R"(map, unknown field \"more\")");
  const auto warned = client.Ask("POST", path, yaml, type);
  CHECK(warned.status == 201);
  CHECK(absl::StrContains(warned.head, R"(Warning: 299 - "line 5: key \"x\" already set in map")"));
}

TEST_CASE("WhatAdmissionWarnsOfIsToldInHeaders") {
  ServedApi api;
  RawClient client(api.port());
  const std::string spec =
      R"("spec":{"hostNetwork":true,"containers":[{"name":"c","image":"x"}]}})";
  const auto home = [&](const char* mode) {
    return client
        .Ask(
            "POST", "/api/v1/namespaces",
            absl::StrCat(R"({"metadata":{"name":")", mode,
                         R"(","labels":{"pod-security.kubernetes.io/)", mode, R"(":"baseline"}}})"))
        .status;
  };
  REQUIRE(home("warn") == 201);
  REQUIRE(home("enforce") == 201);
  const std::string pod = absl::StrCat(R"({"metadata":{"name":"p"},)", spec);
  const auto warned = client.Ask("POST", "/api/v1/namespaces/warn/pods", pod);
  CHECK(warned.status == 201);
  CHECK(absl::StrContains(warned.head,
                          R"(Warning: 299 - "would violate PodSecurity \"baseline:latest\": host )"
                          R"(namespaces (hostNetwork=true)"));
  CheckStatus(client.Ask("POST", "/api/v1/namespaces/enforce/pods", pod), 403, "Forbidden",
              R"(pods \"p\" is forbidden: violates PodSecurity \"baseline:latest\": host )"
              R"(namespaces (hostNetwork=true))");
}

TEST_CASE("APatchCannotMakeAnotherObjectOfOne") {
  ServedApi api;
  RawClient client(api.port());
  const std::string held =
      R"({"metadata":{"name":"held","finalizers":["a.b/c"]},"data":{"k":"v"}})";
  REQUIRE(client.Ask("POST", kCm, held).status == 201);
  const auto patch = [&](const char* type, const char* body) {
    return client.Ask("PATCH", absl::StrCat(kCm, "/held"), body,
                      absl::StrCat("Content-Type: application/", type, "\r\n"));
  };
  const char* const kNameless = "was undeterminable: name must be provided";
  CheckStatus(patch("merge-patch+json", R"({"metadata":null})"), 400, "BadRequest", kNameless);
  CheckStatus(patch("strategic-merge-patch+json", R"({"$patch":"delete"})"), 400, "BadRequest",
              kNameless);
  CheckStatus(patch("json-patch+json", R"([{"op":"remove","path":"/metadata/name"}])"), 400,
              "BadRequest", kNameless);
  CHECK(patch("json-patch+json", R"([{"op":"replace","path":"/kind","value":"Secret"}])").status ==
        422);
  CHECK(absl::StrContains(
      patch("strategic-merge-patch+json", R"({"data":{"b":{"x":[1,null]},"a":"t"}})").body,
      R"(patch: Invalid value: \"map[data:map[a:t b:map[x:[1 \u003cnil\u003e]]]]\")"));
  CHECK(absl::StrContains(client.Ask("GET", absl::StrCat(kCm, "/held")).body, "a.b/c"));
}

TEST_CASE("WhatADeletionWantsOfTheObjectMustHold") {
  ServedApi api;
  RawClient client(api.port());
  REQUIRE(client.Ask("POST", kCm, ConfigMap("a")).status == 201);
  for (const char* wanted : {R"({"resourceVersion":"0"})", R"({"resourceVersion":""})",
                             R"({"resourceVersion":"x"})", R"({"uid":""})", R"({"uid":"no"})"}) {
    const std::string body = absl::StrCat(R"({"preconditions":)", wanted, "}");
    CHECK(client.Ask("DELETE", absl::StrCat(kCm, "/a"), body).status == 409);
    CHECK(client.Ask("DELETE", kCm, body).status == 409);
  }
  for (const char* query : {"?resourceVersion=1", "?uid=no"}) {
    CHECK(client.Ask("DELETE", absl::StrCat(kCm, "/a", query)).status == 409);
  }
  CHECK(client.Ask("GET", absl::StrCat(kCm, "/a")).status == 200);
  CHECK(client.Ask("DELETE", absl::StrCat(kCm, "/a"), "null").status == 200);
}

TEST_CASE("TheNamespaceOfWhatHasNoneIsPassedOver") {
  ServedApi api;
  RawClient client(api.port());
  const std::string roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles";
  const std::string role = R"({"metadata":{"name":"r","namespace":"default"},"rules":[]})";
  CHECK(client.Ask("POST", roles, role).status == 201);
  CHECK(client.Ask("PUT", roles + "/r", role).status == 200);
  const auto changed = client.Ask("PATCH", roles + "/r", R"({"metadata":{"namespace":"zz"}})",
                                  "Content-Type: application/merge-patch+json\r\n");
  CHECK(changed.status == 200);
  CHECK_FALSE(absl::StrContains(changed.body, "zz"));
}

TEST_CASE("AddressesInOddFormsAreWarnedOf") {
  ServedApi api;
  RawClient client(api.port());
  const auto warned =
      client.Ask("POST", "/api/v1/namespaces/default/services",
                 R"({"metadata":{"name":"odd"},"spec":{"ports":[{"port":1}],"type":"LoadBalancer",)"
                 R"("externalIPs":["10.00.1.1","2001:DB8::0","1.2.3.4"],)"
                 R"("loadBalancerSourceRanges":["10.1.2.3/8","010.0.0.0/8"]}})");
  CHECK(warned.status == 201);
  for (const char* warning :
       {R"(externalIPs[0]: non-standard IP address \"10.00.1.1\" will be considered invalid in a )"
        R"(future Kubernetes release: use \"10.0.1.1\")",
        R"(externalIPs[1]: IPv6 address \"2001:DB8::0\" should be in RFC 5952 canonical )"
        R"(format (\"2001:db8::\"))",
        R"(spec.loadBalancerSourceRanges[0]: CIDR value \"10.1.2.3/8\" is ambiguous in this )"
        R"(context (should be \"10.0.0.0/8\" or \"10.1.2.3/32\"?))",
        R"(loadBalancerSourceRanges[1]: non-standard CIDR value \"010.0.0.0/8\" will be )"}) {
    CHECK(absl::StrContains(warned.head, warning));
  }
  CHECK_FALSE(absl::StrContains(warned.head, "externalIPs[2]"));
}

TEST_CASE("WhoDeletesAJobWithoutAWordIsToldThatItsPodsStay") {
  ServedApi api;
  RawClient client(api.port());
  const std::string jobs = "/apis/batch/v1/namespaces/default/jobs";
  const std::string body =
      R"({"metadata":{"name":"j"},"spec":{"template":{"spec":{"restartPolicy":"Never",)"
      R"("containers":[{"name":"c","image":"x"}]}}}})";
  for (const char* query : {"", "?propagationPolicy=Background"}) {
    REQUIRE(client.Ask("POST", jobs, body).status == 201);
    const auto gone = client.Ask("DELETE", absl::StrCat(jobs, "/j", query));
    CHECK(gone.status == 200);
    CHECK(absl::StrContains(gone.head,
                            "child pods are preserved by default when jobs are "
                            "deleted") == absl::string_view(query).empty());
    client.Ask("DELETE", absl::StrCat(jobs, "/j?propagationPolicy=Background"));
  }
}

TEST_CASE("EveryEncodingGoesInAndOut") {
  ServedApi api;
  RawClient client(api.port());
  CHECK(
      client.Ask("POST", kDeployments, kDeployment, "Content-Type: application/yaml\r\n").status ==
      201);
  const std::string web = absl::StrCat(kDeployments, "/web");
  const auto yaml = client.Ask("GET", web, "", "Accept: application/yaml\r\n");
  CHECK(absl::StrContains(yaml.head, "Content-Type: application/yaml"));
  CHECK(absl::StrContains(yaml.body, "\n  replicas: 2\n"));
  const auto binary = client.Ask("GET", web, "", absl::StrCat("Accept: ", kProtobuf, "\r\n"));
  CHECK(absl::StrContains(binary.head, kProtobuf));
  auto envelope = api::OpenEnvelope(binary.body);
  REQUIRE(envelope.ok());
  CHECK(envelope->kind == "Deployment");
  appsv1::Deployment deployment;
  REQUIRE(api::DecodeProtobuf(envelope->raw, &deployment).ok());
  CHECK(deployment.spec().replicas() == 2);
  deployment.mutable_spec()->set_replicas(3);
  const auto updated =
      client.Ask("PUT", web, api::EncodeProtobuf(deployment, "apps/v1", "Deployment"),
                 absl::StrCat("Content-Type: ", kProtobuf, "\r\n"));
  CHECK(updated.status == 200);
  CHECK(absl::StrContains(updated.body, R"("replicas":3)"));
}

TEST_CASE("QuestionsAreAnsweredAndNotStored") {
  ServedApi api;
  RawClient client(api.port());
  const auto who = client.Ask("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews",
                              R"({"kind":"SelfSubjectReview"})");
  CHECK(who.status == 201);
  CHECK(absl::StrContains(who.body, R"("username":"kubernetes-admin")"));
  const std::string reviews = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
  const auto may = client.Ask("POST", reviews,
                              R"({"spec":{"user":"u","groups":["system:masters"],)"
                              R"("resourceAttributes":{"verb":"get"}}})");
  CHECK(absl::StrContains(may.body, R"("status":{"allowed":true})"));
  const auto may_not = client.Ask(
      "POST", reviews, R"({"spec":{"user":"u","nonResourceAttributes":{"path":"/metrics"}}})");
  CHECK(absl::StrContains(may_not.body, R"("status":{"allowed":false})"));
  CheckStatus(client.Ask("POST", reviews, R"({"spec":{"user":"u"}})"), 422, "Invalid",
              "exactly one of nonResourceAttributes or resourceAttributes must be specified");
  CheckStatus(client.Ask("POST", reviews, R"({"spec":{"resourceAttributes":{}}})"), 422, "Invalid",
              "at least one of user or group must be specified");
  CheckStatus(
      client.Ask("POST", "/apis/authorization.k8s.io/v1/namespaces/a/localsubjectaccessreviews",
                 R"({"metadata":{"namespace":"a"},"spec":{"user":"u",)"
                 R"("resourceAttributes":{"namespace":"b"}}})"),
      422, "Invalid", "must match metadata.namespace");
  CheckStatus(client.Ask("POST", reviews,
                         R"({"spec":{"user":"u","resourceAttributes":{"fieldSelector":{},)"
                         R"("labelSelector":{"rawSelector":"a","requirements":[{"key":"-",)"
                         R"("operator":"Exists","values":["b"]}]}}}})"),
              422, "Invalid",
              "required, spec.resourceAttributes.labelSelector.rawSelector: Invalid value: "
              R"(\"a\": may not specified at the same time as requirements, )"
              "spec.resourceAttributes.labelSelector.requirements[0].values: Forbidden");
  const auto token = client.Ask("POST", "/apis/authentication.k8s.io/v1/tokenreviews",
                                R"({"spec":{"token":"nobody's"}})");
  CHECK(token.status == 201);
  CHECK_FALSE(absl::StrContains(token.body, R"("authenticated":true)"));
  CheckStatus(client.Ask("GET", reviews), 405, "MethodNotAllowed", "");
  const std::string question =
      R"({"spec":{"user":"u","nonResourceAttributes":{"path":"/","verb":"get"}}})";
  CHECK(client.Ask("POST", reviews, question, kAsTable).status == 406);
  CHECK(client
            .Ask("POST", reviews, question,
                 "Accept: application/json;as=Table;v=v1;g=meta.k8s.io,application/json\r\n")
            .status == 201);
}

// The list message of every kind is found by its name.
TEST_CASE("EveryResourceListsInEveryEncoding") {
  ServedApi api;
  RawClient client(api.port());
  for (const api::ResourceInfo& resource : api::Resources()) {
    if (!resource.has_verb("list")) continue;
    const std::string path =
        absl::StrCat(resource.group.empty() ? "/api/" : absl::StrCat("/apis/", resource.group, "/"),
                     resource.version, "/", resource.resource);
    INFO(path);
    const std::string kind = absl::StrCat(resource.kind, "List");
    const auto json = Parse(client.Ask("GET", path).body);
    CHECK(json.Find("kind")->text() == kind);
    const auto binary = client.Ask("GET", path, "", absl::StrCat("Accept: ", kProtobuf, "\r\n"));
    const auto envelope = api::OpenEnvelope(binary.body);
    REQUIRE(envelope.ok());
    CHECK(envelope->kind == kind);
    CHECK(client.Ask("GET", path, "", "Accept: application/yaml\r\n").status == 200);
    const auto table = client.Ask("GET", path, "", kAsTable);
    CHECK(Parse(table.body).Find("kind")->text() == "Table");
    const auto partial =
        client.Ask("GET", path, "",
                   "Accept: application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io\r\n");
    CHECK(Parse(partial.body).Find("kind")->text() == "PartialObjectMetadataList");
  }
}

TEST_CASE("MetadataComesInBinaryToo") {
  ServedApi api;
  RawClient client(api.port());
  client.Ask("POST", kCm, ConfigMap("a"));
  client.Ask("POST", kCm, ConfigMap("b"));
  const std::string accept =
      absl::StrCat("Accept: ", kProtobuf, ";as=PartialObjectMetadataList;v=v1;g=meta.k8s.io\r\n");
  const std::string list = client.Ask("GET", kCm, "", accept).body;
  const auto envelope = api::OpenEnvelope(list);
  REQUIRE(envelope.ok());
  CHECK(envelope->kind == "PartialObjectMetadataList");
  metav1::PartialObjectMetadataList read;
  REQUIRE(api::DecodeProtobuf(envelope->raw, &read).ok());
  REQUIRE(read.items_size() == 2);
  CHECK(read.items(1).metadata().name() == "b");
  CHECK(client.Ask("GET", absl::StrCat(kCm, "/b"), "", accept).body ==
        api::EncodePartialProtobuf(read.items(1).metadata()));
}

TEST_CASE("ListsComeInPages") {
  ServedApi api;
  RawClient client(api.port());
  for (int i = 0; i < 5; ++i) client.Ask("POST", kCm, ConfigMap(absl::StrCat("c", i)));
  std::string next;
  std::vector<std::string> names;
  for (int page = 0; page < 3; ++page) {
    const auto list = Parse(
        client.Ask("GET", absl::StrCat(kCm, "?limit=2", next.empty() ? "" : "&continue=", next))
            .body);
    for (const api::JsonValue& item : list.Find("items")->items()) {
      CHECK(item.entries().front().first == "metadata");  // The kind is the list's to say.
      names.push_back(item.Find("metadata")->Find("name")->text());
    }
    const api::JsonValue* token = list.Find("metadata")->Find("continue");
    next = token == nullptr ? "" : token->text();
    // What is made meanwhile is not in the list that began before.
    client.Ask("POST", kCm, ConfigMap(absl::StrCat("c9", page)));
  }
  CHECK(next.empty());
  CHECK(names == std::vector<std::string>{"c0", "c1", "c2", "c3", "c4"});
}

TEST_CASE("TablesHaveTheColumnsOfTheirKind") {
  ServedApi api;
  RawClient client(api.port());
  client.Ask("POST", kDeployments, kDeployment, "Content-Type: application/yaml\r\n");
  const auto table =
      client.Ask("GET", kDeployments, "",
                 "Accept: application/json;as=Table;v=v1;g=meta.k8s.io,application/json\r\n");
  CHECK(absl::StrContains(table.body, R"("columnDefinitions":[{"name":"Name")"));
  CHECK(absl::StrContains(table.body, R"("cells":["web","0/2",)"));
  CHECK(absl::StrContains(table.body, R"("kind":"PartialObjectMetadata")"));
  const auto whole =
      client.Ask("GET", absl::StrCat(kDeployments, "?includeObject=Object"), "", kAsTable);
  CHECK(absl::StrContains(whole.body, R"("kind":"Deployment")"));
  const auto yaml = client.Ask("GET", kDeployments, "",
                               "Accept: application/yaml;as=Table;v=v1;g=meta.k8s.io\r\n");
  CHECK(absl::StartsWith(yaml.body, "apiVersion: meta.k8s.io/v1\ncolumnDefinitions:\n"));
  const auto old = client.Ask("GET", kDeployments, "",
                              "Accept: application/json;as=Table;v=v1beta1;g=meta.k8s.io\r\n");
  CHECK(absl::StartsWith(old.body, R"({"kind":"Table","apiVersion":"meta.k8s.io/v1beta1")"));
}

TEST_CASE("ScalesAreReadAndSet") {
  ServedApi api;
  RawClient client(api.port());
  client.Ask("POST", kDeployments, kDeployment, "Content-Type: application/yaml\r\n");
  const std::string scale = absl::StrCat(kDeployments, "/web/scale");
  CHECK(absl::StrContains(client.Ask("GET", scale).body, R"("spec":{"replicas":2})"));
  const auto table = client.Ask("GET", scale, "", kAsTable);
  CHECK(absl::StrContains(table.body, R"({"name":"Desired","type":"integer")"));
  CHECK(absl::StrContains(table.body, R"("cells":["web",2,0,")"));
  const auto set = client.Ask("PATCH", scale, R"({"spec":{"replicas":7}})", kMerge);
  CHECK(set.status == 200);
  CHECK(absl::StrContains(set.body, R"("kind":"Scale")"));
  CHECK(absl::StrContains(client.Ask("GET", absl::StrCat(kDeployments, "/web")).body,
                          R"("replicas":7)"));
  CheckStatus(client.Ask("PATCH", scale, R"({"spec":{"replicas":-1}})", kMerge), 422, "Invalid",
              "");
}

TEST_CASE("CollectionsAreDeletedBySelector") {
  ServedApi api;
  RawClient client(api.port());
  client.Ask("POST", kCm, R"({"metadata":{"name":"x","labels":{"a":"1"}}})");
  client.Ask("POST", kCm, R"({"metadata":{"name":"y","labels":{"a":"2"}}})");
  const auto gone = client.Ask("DELETE", absl::StrCat(kCm, "?labelSelector=a%3D1"));
  CHECK(gone.status == 200);
  const auto deleted = Parse(gone.body);
  CHECK(deleted.Find("kind")->text() == "ConfigMapList");
  REQUIRE(deleted.Find("items")->items().size() == 1);
  CHECK(deleted.Find("items")->items()[0].Find("metadata")->Find("name")->text() == "x");
  CHECK(client.Ask("GET", absl::StrCat(kCm, "/x")).status == 404);
  CHECK(client.Ask("GET", absl::StrCat(kCm, "/y")).status == 200);
}

TEST_CASE("ACollectionIsDeletedAPageAtATime") {
  ServedApi api;
  RawClient client(api.port());
  for (const char* name : {"a", "b", "c"}) client.Ask("POST", kCm, ConfigMap(name));
  const auto page = client.Ask("DELETE", absl::StrCat(kCm, "?limit=2"));
  CHECK(Parse(page.body).Find("items")->items().size() == 2);
  CHECK(Parse(client.Ask("GET", kCm).body).Find("items")->items().size() == 1);
}

TEST_CASE("DiscoveryNamesEveryResource") {
  ServedApi api;
  RawClient client(api.port());
  CHECK(absl::StrContains(client.Ask("GET", "/api").body, R"("versions":["v1"])"));
  CHECK(absl::StrContains(client.Ask("GET", "/apis").body, R"("name":"batch")"));
  CHECK(absl::StrContains(client.Ask("GET", "/apis/apps").body, R"("kind":"APIGroup")"));
  const auto core = client.Ask("GET", "/api/v1").body;
  for (const char* name : {"pods", "pods/log", "namespaces/status", "configmaps"}) {
    CHECK(absl::StrContains(core, absl::StrCat("\"name\":\"", name, "\"")));
  }
  for (const char* version : {"v2", "v2beta1"}) {
    const std::string accept =
        absl::StrCat("Accept: application/json;g=apidiscovery.k8s.io;v=", version,
                     ";as=APIGroupDiscoveryList,application/json\r\n");
    const auto apis = client.Ask("GET", "/apis", "", accept);
    CHECK(absl::StrContains(apis.body, R"("resource":"deployments")"));
    CHECK(absl::StrContains(apis.head, absl::StrCat("v=", version, ";as=APIGroupDiscoveryList")));
    const size_t at = apis.head.find("ETag: ") + 6;
    const std::string tag = apis.head.substr(at, apis.head.find("\r\n", at) - at);
    const auto again =
        client.Ask("GET", "/apis", "", absl::StrCat(accept, "If-None-Match: ", tag, "\r\n"));
    CHECK(again.status == 304);
    CHECK(again.body.empty());
  }
  CHECK(absl::StrContains(client.Ask("GET", "/version").body, R"("gitVersion":"v1.37)"));
  CHECK(absl::StrContains(client.Ask("GET", "/").body, R"("/api/v1")"));
  CHECK(client.Ask("GET", "/readyz?verbose&exclude=etcd&exclude=b").body ==
        "[+]ping ok\n[+]etcd excluded: ok\nwarn: some health checks cannot be excluded: no matches "
        "for \"b\"\nreadyz check passed\n");
  CHECK(client.Ask("GET", "/livez/ping").body == "ok");
  CHECK(client.Ask("GET", "/livezz").status == 404);
  CHECK(absl::StrContains(client.Ask("GET", "/metrics").body, "apiserver_request_total"));
  Parse(client.Ask("GET", "/openapi/v2").body);
  Parse(client.Ask("GET", "/openapi/v3").body);
  Parse(client.Ask("GET", "/openapi/v3/apis/apps/v1?hash=1").body);
  const std::string accept =
      "Accept: application/com.github.proto-openapi.spec.v2@v1.0+protobuf\r\n";
  const auto swagger = client.Ask("GET", "/openapi/v2", "", accept);
  CHECK(
      absl::StrContains(swagger.head, "application/com.github.proto-openapi.spec.v2.v1.0+protob"));
  CHECK(absl::StartsWith(swagger.body,
                         "\n\x03"
                         "2.0"));
  CHECK(client.Ask("GET", "/openapi/v3", "", accept).status == 406);
}

}  // namespace
}  // namespace skiff::apiserver::http
