// The SDK's calls, once for each transport: on an embedded cluster, and over a connection to it.
// With $SKIFF_TEST_KUBECONFIG they run on that cluster instead; the target sdk_suite_kubernetes
// gives them a real kube-apiserver, and leaves out the cases that need nodes.
#include <catch2/catch.hpp>
#include <cstdlib>
#include <deque>
#include <future>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "skiff/cluster.h"
#include "skiff/jobs.h"

namespace skiff::sdk_suite {
namespace {

using absl::StatusCode;
using Catch::Matchers::Contains;

constexpr absl::Duration kPatience = absl::Seconds(60);

template <typename T>
T Value(absl::StatusOr<T> result) {
  REQUIRE(result.status() == absl::OkStatus());
  return *std::move(result);
}

// Returns the text at a path such as "metadata.name", or "" if there is none.
std::string At(const std::string& json, const char* path) {
  const api::JsonValue root = Value(api::JsonValue::Parse(json));
  const api::JsonValue* value = &root;
  for (const absl::string_view name : absl::StrSplit(path, '.')) {
    if (value = value->Find(name); value == nullptr) return "";
  }
  return value->is_object() || value->is_array() ? value->ToString() : value->text();
}

std::string ConfigMap(const std::string& name, const std::string& data = "{}") {
  return absl::StrCat("{apiVersion: v1, kind: ConfigMap, metadata: {name: ", name,
                      ", labels: {suite: sdk, name: ", name, "}}, data: ", data, "}");
}

constexpr char kDeployment[] = R"(
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: main, image: web}, {name: side, image: side}]}
)";

// A cluster, and a new namespace in it.
struct Backend {
  explicit Backend(const std::string& transport) {
    if (transport == "kubernetes") {
      owned = Value(Cluster::Connect({.kubeconfig = std::getenv("SKIFF_TEST_KUBECONFIG")}));
    } else {
      ClusterOptions options;
      options.runtime = RuntimeKind::kFake;
      if (transport == "connected") options.listen = "127.0.0.1:0";
      owned = Value(Cluster::Open(options));
    }
    if (transport == "connected") {
      server = std::move(owned);
      owned = Value(Cluster::Connect({.kubeconfig_text = server->kubeconfig()}));
    }
    ns = At(Value(owned->Create("{apiVersion: v1, kind: Namespace, metadata: {generateName: s-}}")),
            "metadata.name");
  }
  Cluster* operator->() const { return owned.get(); }

  std::unique_ptr<Cluster> server;
  std::unique_ptr<Cluster> owned;
  std::string ns;
};

std::vector<std::string> Transports() {
  if (std::getenv("SKIFF_TEST_KUBECONFIG") != nullptr) return {"kubernetes"};
  return {"embedded", "connected"};
}

#define ON_EACH_BACKEND(cluster)                                    \
  const std::string transport = GENERATE(from_range(Transports())); \
  CAPTURE(transport);                                               \
  const Backend cluster(transport)

class Lines {
 public:
  void Add(std::string line) {
    const MutexLock lock(&mutex_);
    lines_.push_back(std::move(line));
    changed_.NotifyAll();
  }
  std::string Next() {
    const MutexLock lock(&mutex_);
    if (!changed_.AwaitFor(&mutex_, kPatience, [this] { return !lines_.empty(); }))
      return "nothing";
    std::string line = std::move(lines_.front());
    lines_.pop_front();
    return line;
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  std::deque<std::string> lines_;
};

TEST_CASE("SdkCreatesReadsUpdatesAndDeletes") {
  ON_EACH_BACKEND(c);
  const std::string created = Value(c->Create(ConfigMap("a", "{k: v}"), c.ns));
  CHECK(At(created, "metadata.namespace") == c.ns);
  CHECK(Value(c->Get({"cm", c.ns, "a"})) == created);
  CHECK(At(Value(c->Update(ConfigMap("a", "{k: w}"), c.ns)), "data.k") == "w");
  CHECK(c->Update(created, c.ns).status().code() == StatusCode::kAborted);

  Value(c->Create(ConfigMap("b"), c.ns));
  const auto list = Value(api::JsonValue::Parse(Value(c->List({"ConfigMap", c.ns, "name=b"}))));
  REQUIRE(list.Find("items")->items().size() == 1);
  CHECK(list.Find("items")->items()[0].TextOf("kind") == "ConfigMap");

  for (int i = 0; i < 2; ++i) CHECK(c->Delete({"configmaps", c.ns, "a"}).ok());
  CHECK(c->Get({"cm", c.ns, "a"}).status().code() == StatusCode::kNotFound);
}

TEST_CASE("SdkErrorsHaveTheSameCodes") {
  ON_EACH_BACKEND(c);
  Value(c->Create(ConfigMap("a"), c.ns));
  const auto created = [&](const std::string& text) { return c->Create(text, c.ns).status(); };
  const std::pair<absl::Status, StatusCode> table[] = {
      {created(ConfigMap("a")), StatusCode::kAlreadyExists},
      {created(ConfigMap("Not_A_Name")), StatusCode::kInvalidArgument},
      {created(ConfigMap("b", "{}, unknown: 1")), StatusCode::kInvalidArgument},
      {created("a: ["), StatusCode::kInvalidArgument},
      {created("a: 1"), StatusCode::kInvalidArgument},
      {created(ConfigMap("b") + "\n---\n" + ConfigMap("c")), StatusCode::kInvalidArgument},
      {created("{apiVersion: no.example/v1, kind: Absent, metadata: {name: a}}"),
       StatusCode::kNotFound},
      {c->Create(ConfigMap("a"), "absent").status(), StatusCode::kNotFound},
      {c->Get({"absents", c.ns, "a"}).status(), StatusCode::kNotFound},
      {c->List({"cm", c.ns, "a b c"}).status(), StatusCode::kInvalidArgument},
      {c->Patch({"cm", c.ns, "absent"}, "{}").status(), StatusCode::kNotFound},
      {c->Scale({"cm", c.ns, "a"}, 1), StatusCode::kInvalidArgument},
      {c->Wait({"cm", c.ns, "a"}, "ready", kPatience), StatusCode::kInvalidArgument},
      {c->Wait({"cm", c.ns, "absent"}, "condition=Ready", kPatience), StatusCode::kNotFound},
      {c->Logs({c.ns, "absent"}).status(), StatusCode::kNotFound},
      {c->Exec({c.ns, "absent", "", {"true"}}, kPatience).status(), StatusCode::kNotFound},
      {c->WaitJob({"job", c.ns, "absent"}, kPatience).status(), StatusCode::kNotFound},
      {c->Request({.method = "FETCH", .path = "/"}).status(), StatusCode::kInvalidArgument},
      {c->Request({.path = "version"}).status(), StatusCode::kInvalidArgument},
      {c->Request({.path = "/a\r\nb: c"}).status(), StatusCode::kInvalidArgument},
  };
  for (const auto& [status, code] : table) {
    CAPTURE(status);
    CHECK(status.code() == code);
  }
}

TEST_CASE("SdkAppliesPatchesAndScales") {
  ON_EACH_BACKEND(c);
  const auto outcome = [&](const std::string& text) {
    return Value(c->Apply(text, c.ns)).at(0).outcome;
  };
  CHECK(outcome(ConfigMap("a", "{k: v, gone: v}")) == Applied::Outcome::kCreated);
  CHECK(outcome(ConfigMap("a", "{k: v, gone: v}")) == Applied::Outcome::kUnchanged);
  CHECK(outcome(ConfigMap("a", "{k: w}")) == Applied::Outcome::kConfigured);
  const ObjectRef a{"cm", c.ns, "a"};
  CHECK(At(Value(c->Get(a)), "data") == R"({"k":"w"})");
  CHECK(At(Value(c->Patch(a, R"({"data":{"k":null,"m":"1"}})")), "data") == R"({"m":"1"})");
  CHECK(At(Value(c->Patch(a, R"([{"op":"move","from":"/data/m","path":"/data/z"}])",
                          PatchType::kJson)),
           "data") == R"({"z":"1"})");

  outcome(kDeployment);
  const ObjectRef web{"deploy", c.ns, "web"};
  const std::string patch =
      R"({"spec":{"template":{"spec":{"containers":[{"name":"side","image":"v2"}]}}}})";
  CHECK_THAT(
      At(Value(c->Patch(web, patch, PatchType::kStrategic)), "spec.template.spec.containers"),
      Contains("\"web\"") && Contains("\"v2\""));
  CHECK(c->Scale(web, 3).ok());
  CHECK(At(Value(c->Get(web)), "spec.replicas") == "3");
}

TEST_CASE("SdkFindsACustomResourceThatWasAddedLater") {
  ON_EACH_BACKEND(c);
  const std::string group = c.ns + ".example.com";
  CHECK(c->List({"pools." + group, c.ns}).status().code() == StatusCode::kNotFound);
  Value(c->Apply(absl::StrCat(
      "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: "
      "pools.",
      group, "}, spec: {group: ", group, ", scope: Namespaced, names: {kind: Pool, plural: pools},",
      " versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: ",
      "{openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}")));
  REQUIRE(c->Wait({"crd", "", "pools." + group}, "condition=Established", kPatience).ok());
  // kube-apiserver updates its discovery documents a moment later.
  const absl::Duration end = SystemClock().Monotonic() + kPatience;
  while (!c->List({"pools." + group, c.ns}).ok()) REQUIRE(SystemClock().Monotonic() < end);

  std::string pool = Value(c->Create(
      absl::StrCat("{apiVersion: ", group, "/v1, kind: Pool, metadata: {name: a}}"), c.ns));
  pool.insert(1, R"("status":{"size":2},)");
  Value(c->UpdateStatus(pool, c.ns));
  const ObjectRef ref{"pool." + group, c.ns, "a"};
  CHECK(c->Wait(ref, "jsonpath={.status.size}=2", kPatience).ok());
  CHECK(c->Patch(ref, "{}", PatchType::kStrategic).status().code() == StatusCode::kInvalidArgument);
}

TEST_CASE("SdkWatchesUntilItIsClosed") {
  ON_EACH_BACKEND(c);
  Value(c->Create(ConfigMap("a"), c.ns));
  Lines lines;
  const auto watch = Value(c->Watch(
      {"cm", c.ns, "suite=sdk"},
      [&](const WatchEvent& event) {
        const auto object = api::JsonValue::Parse(event.object_json).value_or(api::JsonValue());
        lines.Add(absl::StrCat(static_cast<int>(event.type), " ", object.TextOf("kind")));
      },
      [&](const absl::Status& why) { lines.Add(absl::StatusCodeToString(why.code())); }));
  Value(c->Patch({"cm", c.ns, "a"}, R"({"data":{"k":"v"}})"));
  REQUIRE(c->Delete({"cm", c.ns, "a"}).ok());
  for (const char* expected : {"0 ConfigMap", "1 ConfigMap", "2 ConfigMap"}) {
    CHECK(lines.Next() == expected);
  }
  auto waiting = std::async(std::launch::async, [&] {
    return c->Wait({"cm", c.ns, "never"}, "create", absl::InfiniteDuration());
  });
  REQUIRE(c->Close(false).ok());
  CHECK(lines.Next() == "UNAVAILABLE");
  CHECK(waiting.get().code() == StatusCode::kUnavailable);
  CHECK(c->Get({"cm", c.ns, "a"}).status().code() == StatusCode::kUnavailable);
}

TEST_CASE("SdkWaitsForConditions") {
  ON_EACH_BACKEND(c);
  const ObjectRef a{"cm", c.ns, "a"};
  const auto wait_for = [&](const char* condition) {
    return std::async(std::launch::async,
                      [&, condition] { return c->Wait(a, condition, kPatience); });
  };
  auto waiting = wait_for("create");
  Value(c->Create(ConfigMap("a", "{k: v}"), c.ns));
  CHECK(waiting.get().ok());
  const absl::Status late = c->Wait(a, "jsonpath={.data.k}=w", absl::Milliseconds(20));
  CHECK(late.code() == StatusCode::kDeadlineExceeded);
  CHECK_THAT(std::string(late.message()), Contains("configmaps/a"));
  waiting = wait_for("jsonpath={.data.k}=w");
  Value(c->Patch(a, R"({"data":{"k":"w"}})"));
  CHECK(waiting.get().ok());
  waiting = wait_for("delete");
  REQUIRE(c->Delete(a).ok());
  CHECK(waiting.get().ok());
}

TEST_CASE("SdkSendsGeneralRequests") {
  ON_EACH_BACKEND(c);
  const std::string path = "/api/v1/namespaces/" + c.ns + "/configmaps";
  CHECK(Value(c->Request({"POST", path, ConfigMap("a"), "application/yaml"})).status == 201);
  const ApiResponse patched = Value(c->Request({"PATCH", path + "/a", R"({"data":{"k":"v"}})"}));
  CHECK(At(patched.body, "data.k") == "v");
  CHECK(patched.content_type == "application/json");
  CHECK(Value(c->Request({.path = path + "/absent"})).status == 404);
  CHECK(
      c->Request({.path = path + "?watch=1", .timeout = absl::Milliseconds(100)}).status().code() ==
      StatusCode::kDeadlineExceeded);
}

TEST_CASE("SdkSubmitsAJobWithItsFiles") {
  ON_EACH_BACKEND(c);
  const Job job = Value(c->Run({.image = "x",
                                .cpu = "4096",
                                .name = "large",
                                .name_space = c.ns,
                                .files = {{"in", "abc"}}}));
  CHECK_THAT(Value(c->List({"secrets", c.ns})), Contains(R"("kind":"Job","name":"large")"));
  CHECK_THAT(Value(c->Get(job.ref())), !Contains("\"suspend\":true"));
  CHECK(job.Result(absl::Milliseconds(20)).status().code() == StatusCode::kDeadlineExceeded);
  const auto again = c->Run({.image = "x", .name = "large", .name_space = c.ns});
  CHECK(again.status().code() == StatusCode::kAlreadyExists);
}

TEST_CASE("SdkDestroysAClusterUnderAWaitForAJob") {
  const std::string transport = GENERATE(from_range(Transports()));
  Backend c(transport);
  const Job job = Value(c->Run({.image = "x", .cpu = "4096", .name_space = c.ns}));
  std::promise<void> began;
  auto waiting = std::async(std::launch::async, [&, cluster = c.owned.get(), ref = job.ref()] {
    began.set_value();
    return cluster->WaitJob(ref, absl::InfiniteDuration()).status();
  });
  began.get_future().wait();
  REQUIRE(waiting.wait_for(std::chrono::milliseconds(500)) == std::future_status::timeout);
  c.owned.reset();
  CHECK(waiting.get().code() == StatusCode::kUnavailable);
}

TEST_CASE("SdkRefusesWhatTheServerWouldIgnore") {
  ON_EACH_BACKEND(c);
  const StatusCode expected =
      transport == "kubernetes" ? StatusCode::kUnimplemented : StatusCode::kOk;
  CHECK(c->Run({.image = "x", .name_space = c.ns, .outputs = {"a"}}).status().code() == expected);
  CHECK(c->Run({.image = "x", .name_space = c.ns, .queue = "q"}).status().code() == expected);
  CHECK(c->PublishMetric({"depth", 1, c.ns}).code() == expected);
  CHECK(c->Inspect().status().code() ==
        (transport == "embedded" ? StatusCode::kOk : StatusCode::kUnimplemented));
}

TEST_CASE("SdkRunsJobsAndMaps", "[nodes]") {
  ON_EACH_BACKEND(c);
  const auto item = [&](int code) {
    return RunOptions{.image = "x",
                      .name_space = c.ns,
                      .annotations = {{"fake.skiff.dev/run-seconds", "0"},
                                      {"fake.skiff.dev/output", absl::StrCat("item ", code)},
                                      {"fake.skiff.dev/exit-code", absl::StrCat(code)}}};
  };
  const JobOutput failed = Value(Value(c->Run(item(3))).Result(kPatience));
  CHECK(failed.cause == "ExitCode");
  CHECK(failed.containers.at(0).exit_code == 3);
  CHECK(failed.output == "item 3\n");

  const auto map = Value(JobMap::Open(c.owned.get()));
  for (const int code : {0, 1}) REQUIRE(map->Submit(item(code)).ok());
  for (const int code : {0, 1}) {
    const MapResult result = Value(map->Next(kPatience)).value_or(MapResult());
    CHECK(Value(result.job).out == absl::StrCat("item ", code, "\n"));
    CHECK(result.error.empty() == (code == 0));
  }
}

TEST_CASE("SdkFollowsLogsExecsAndCancels", "[nodes]") {
  ON_EACH_BACKEND(c);
  const Job job = Value(c->Run({.image = "x",
                                .name_space = c.ns,
                                .annotations = {{"fake.skiff.dev/run-seconds", "100000"},
                                                {"fake.skiff.dev/output", "started"}}}));
  REQUIRE(c->Wait(job.ref(), "jsonpath={.status.ready}=1", kPatience).ok());
  const std::string target = "job/" + job.ref().name;
  Lines lines;
  const auto log = Value(c->FollowLogs(
      {.name_space = c.ns, .pod = target, .follow = true, .offset_bytes = 2},
      [&](std::string data) { lines.Add(std::move(data)); },
      [&](const absl::Status& why) { lines.Add(why.ToString()); }));
  CHECK(lines.Next() == "arted\n");
  CHECK(Value(c->Exec({c.ns, target, "", {"echo", "a b"}}, kPatience)).out == "a b\n");
  CHECK(Value(c->Exec({c.ns, target, "", {"sh", "-c", "exit 3"}}, kPatience)).exit_code == 3);
  CHECK(Value(job.Cancel(kPatience)).cause == "Cancelled");
  CHECK(lines.Next() == "OK");
}

}  // namespace
}  // namespace skiff::sdk_suite
