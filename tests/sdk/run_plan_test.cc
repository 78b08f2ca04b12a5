#include "sdk/jobs/run_plan.h"

#include <catch2/catch.hpp>
#include <functional>

#include "api/json_value.h"

namespace skiff::sdk {
namespace {

using Catch::Matchers::Contains;
using RunEdit = std::function<void(RunOptions&)>;

absl::StatusOr<RunPlan> PlanWith(const RunEdit& edit, RunTarget target = RunTarget::kSkiff) {
  RunOptions options;
  options.image = "x";
  edit(options);
  return PlanRun(options, target);
}

void RunWithoutImage(RunOptions& options) {
  options.image.clear();
  options.command = {"true"};
}

struct PlanRow {
  RunEdit edit;
  const char* text;  // A part of the Job, or of the error.
  RunTarget target = RunTarget::kSkiff;
};

TEST_CASE("RunOptionsBecomeFieldsOfTheJob") {
  const PlanRow rows[] = {
      {[](RunOptions&) {}, R"("generateName":"run-")"},
      {[](RunOptions&) {}, R"("backoffLimit":0)"},
      {[](RunOptions& o) { o.name = "a"; }, R"("name":"a")"},
      {[](RunOptions& o) { o.command = {"$(A)"}; }, R"j("command":["$$(A)"])j"},
      {[](RunOptions& o) { o.timeout = absl::Milliseconds(1001); }, R"("activeDeadlineSeconds":2)"},
      {[](RunOptions& o) { o.ttl = absl::Milliseconds(1); }, R"("ttlSecondsAfterFinished":1)"},
      {[](RunOptions& o) { o.retries = 3; }, R"("backoffLimit":3)"},
      {[](RunOptions& o) { o.gpus = 2; }, R"("nvidia.com/gpu":"2")"},
      {[](RunOptions& o) { o.disk = "1Gi"; }, R"("ephemeral-storage":"1Gi")"},
      {[](RunOptions& o) { o.pids = 9; }, R"("skiff.dev/pids-limit":"9")"},
      {[](RunOptions& o) { o.user = "5"; }, R"("runAsGroup":5)"},
      {[](RunOptions& o) { o.user = "5:6"; }, R"("runAsGroup":6)"},
      {[](RunOptions& o) { o.network = false; }, R"("automountServiceAccountToken":false)"},
      {[](RunOptions& o) { o.user_namespace = true; }, R"("hostUsers":false)"},
      {[](RunOptions& o) { o.volumes["/d"] = "claim:c:ro"; }, R"("claimName":"c")"},
      {[](RunOptions& o) { o.volumes["/d"] = "/host:ro"; }, R"("readOnly":true)"},
      {[](RunOptions& o) { o.outputs = {"./a//b/"}; }, R"("skiff.dev/run-outputs":"[\"a/b/\"]")"},
      {[](RunOptions& o) { o.outputs = {"a"}; }, R"("workingDir":"/work")"},
      {[](RunOptions& o) { o.queue = "q"; }, R"("skiff.dev/queue":"q")"},
      {[](RunOptions& o) { o.queue = "q"; }, R"("suspend":true)"},
      {[](RunOptions& o) { o.run_timeout = absl::Seconds(5); }, R"("skiff.dev/run-timeout":"5s")"},
      {[](RunOptions& o) { o.run_timeout = absl::Seconds(5); }, R"("activeDeadlineSeconds":5)",
       RunTarget::kKubernetes},
      {[](RunOptions& o) { o.files["a"] = "A"; }, R"("mountPath":"/work/a")",
       RunTarget::kKubernetes},
      {RunWithoutImage, R"("runtimeClassName":"process")"},
      {RunWithoutImage, R"("image":"simulated")", RunTarget::kSimulated},
      {[](RunOptions&) {}, R"("fake.skiff.dev/run-seconds":"0")", RunTarget::kSimulated}};
  for (const PlanRow& row : rows) {
    const auto plan = PlanWith(row.edit, row.target);
    INFO(row.text << ": " << plan.status());
    REQUIRE(plan.ok());
    CHECK_THAT(plan->job, Contains(row.text));
  }
}

TEST_CASE("WrongRunOptionsAreRejected") {
  const PlanRow rows[] = {
      {[](RunOptions& o) { o.image.clear(); }, "give an image, a command or both"},
      {[](RunOptions& o) { o.timeout = absl::ZeroDuration(); }, "timeout is 0"},
      {[](RunOptions& o) { o.ttl = absl::Seconds(-1); }, "ttl is -1s"},
      {[](RunOptions& o) { o.retries = -1; }, "retries is -1"},
      {[](RunOptions& o) { o.priority = 1; }, "need a queue"},
      {[](RunOptions& o) { o.workdir = "w"; }, "is not an absolute path"},
      {[](RunOptions& o) { o.user = "root"; }, "UID or UID:GID"},
      {[](RunOptions& o) { o.user = "1:2:3"; }, "UID or UID:GID"},
      {[](RunOptions& o) { o.volumes["d"] = "/a"; }, "the mount point"},
      {[](RunOptions& o) { o.volumes["/d"] = "data"; }, "is not claim:NAME"},
      {[](RunOptions& o) { o.outputs = {""}; }, "1 to 1024 bytes"},
      {[](RunOptions& o) { o.outputs = {"//"}; }, "is the root directory"},
      {[](RunOptions& o) { o.outputs = {"/proc/1"}; }, "in the mount at /proc"},
      {[](RunOptions& o) { o.outputs = {std::string(256, 'a')}; }, "more than 255 bytes"},
      {[](RunOptions& o) { o.outputs.assign(101, "a"); }, "more than 100 outputs"},
      {[](RunOptions& o) { o.files["a/../b"]; }, R"(must not contain "..")"},
      {[](RunOptions& o) { o.files["a/"]; }, "names a directory"},
      {[](RunOptions& o) { o.files["a"] = o.files["/work/a"]; }, "is given twice"},
      {[](RunOptions& o) {
         o.files = {{"a", ""}, {"a.b", ""}, {"a/b", ""}};
       },
       "both a file and a directory"},
      {[](RunOptions& o) { o.stdin_data = std::string((32 << 20) + 1, 'a'); }, "limit of 32 MiB"},
      {[](RunOptions& o) { o.files["a"].resize((1 << 20) + 1); }, "limit of 1 MiB",
       RunTarget::kKubernetes},
      {[](RunOptions& o) {
         RunWithoutImage(o);
         o.network = false;
       },
       "to isolate it, give an image"},
      {[](RunOptions& o) {
         RunWithoutImage(o);
         o.outputs = {"/tmp/out"};
       },
       "private directory"}};
  for (const PlanRow& row : rows) {
    const absl::Status status = PlanWith(row.edit, row.target).status();
    INFO(row.text);
    CHECK(absl::IsInvalidArgument(status));
    CHECK_THAT(std::string(status.message()), Contains(row.text));
  }
}

TEST_CASE("OptionsThatAnotherKubernetesWouldIgnoreAreUnsupported") {
  const PlanRow rows[] = {{[](RunOptions& o) { o.stdin_data = ""; }, "option stdin"},
                          {[](RunOptions& o) { o.outputs = {"a"}; }, "option outputs"},
                          {[](RunOptions& o) { o.network = false; }, "option network"},
                          {[](RunOptions& o) { o.pids = 1; }, "option pids"},
                          {[](RunOptions& o) { o.strict = true; }, "option strict"},
                          {[](RunOptions& o) { o.queue = "q"; }, "option queue"}};
  for (const PlanRow& row : rows) {
    const absl::Status status = PlanWith(row.edit, RunTarget::kKubernetes).status();
    INFO(row.text);
    CHECK(absl::IsUnimplemented(status));
    CHECK_THAT(std::string(status.message()), Contains(row.text));
    CHECK(PlanWith(row.edit).ok());
  }
}

TEST_CASE("AJobWithInputsIsStartedByAPatch") {
  const auto plain = PlanWith([](RunOptions&) {});
  CHECK(plain->secrets.empty());
  CHECK(plain->start_patch.empty());
  CHECK_THAT(plain->job, !Contains("suspend"));

  const auto plan = PlanWith([](RunOptions& o) { o.stdin_data = std::string(1 << 20, 'a'); });
  CHECK_THAT(plan->job, Contains(R"("suspend":true)") && Contains(R"(run-inputs":"2")"));
  REQUIRE(plan->secrets.size() == 2);
  for (const std::string& secret : plan->secrets) {
    CHECK(api::JsonValue::Parse(secret).ok());
    CHECK_THAT(secret, Contains(kJobNamePlaceholder) && Contains(kJobUidPlaceholder));
  }
  CHECK(plan->start_patch == R"({"metadata":{"annotations":{"skiff.dev/run-uploading":null}},)"
                             R"("spec":{"suspend":false}})");
}

TEST_CASE("AJobJoinsItsQueueOnlyAfterTheUpload") {
  const auto plan = PlanWith([](RunOptions& o) {
    o.stdin_data = "a";
    o.queue = "q";
  });
  CHECK_THAT(plan->job, !Contains("skiff.dev/queue"));
  CHECK(plan->start_patch == R"({"metadata":{"annotations":{"skiff.dev/run-uploading":null},)"
                             R"("labels":{"skiff.dev/queue":"q"}}})");
}

TEST_CASE("OnlyTheSameRequestHasTheSameUploadId") {
  const auto id = [](const char* input, const char* queue) {
    const auto edit = [=](RunOptions& o) {
      o.name = "a";
      o.stdin_data = input;
      o.queue = queue;
    };
    return PlanWith(edit)->upload_id;
  };
  CHECK(id("1", "") == id("1", ""));
  CHECK(id("1", "") != id("2", ""));
  CHECK(id("1", "") != id("1", "q"));
}

}  // namespace
}  // namespace skiff::sdk
