#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "client/job_queue.h"

namespace skiff::client {
namespace {

struct QueuedJob {
  std::string name;
  std::string cpu = "0";
  bool running = false;
  std::string user = "";
  int priority = 0;
  std::string measured = "";
};

struct AdmissionCase {
  const char* title;
  std::optional<int64_t> max_running;
  int cpu;                      // 0: no limit.
  std::vector<QueuedJob> jobs;  // In the order of arrival.
  const char* admitted;
  const char* why_last_waits = "";
};

JobQueue QueueOfCase(const AdmissionCase& row) {
  JobQueue queue;
  QueueDefinition definition{row.max_running, {}, {}};
  if (row.cpu > 0) definition.resources["cpu"] = api::Quantity::FromInt(row.cpu);
  queue.Define(definition);
  int arrival = 0;
  for (const QueuedJob& each : row.jobs) {
    auto job = std::make_unique<batchv1::Job>();
    job->mutable_metadata()->set_name(each.name);
    auto& annotations = *job->mutable_metadata()->mutable_annotations();
    annotations[kQueueArrivalAnnotation] = absl::StrCat(++arrival);
    annotations[kQueueUserAnnotation] = each.user;
    annotations[kQueuePriorityAnnotation] = absl::StrCat(each.priority);
    annotations[kQueueRequestsAnnotation] = each.measured;
    job->mutable_spec()->set_suspend(!each.running);
    job->mutable_spec()->set_parallelism(1);
    auto* container = job->mutable_spec()->mutable_template_()->mutable_spec()->add_containers();
    (*container->mutable_resources()->mutable_requests())["cpu"].set_string(each.cpu);
    queue.Put(api::Object::Make(std::move(job)));
  }
  return queue;
}

const AdmissionCase kAdmissionCases[] = {
    {"arrival", 2, 0, {{"c"}, {"b"}, {"a"}}, "c b", "position 3 of 3"},
    {"paused", 0, 0, {{"a"}}, "", "paused"},
    {"full", 1, 0, {{"a", "0", true}, {"b"}}, "", "1 running of at most 1"},
    {"priority", 1, 0, {{"a"}, {.name = "b", .priority = 1}}, "b"},
    {"users take turns", 3, 0, {{"a"}, {"b"}, {.name = "c", .user = "u"}}, "a c b"},
    {"fewest running", 2, 0, {{"a", "0", true}, {"b"}, {.name = "c", .user = "u"}}, "c"},
    {"exact fit", {}, 2, {{"a", "1500m"}, {"b", "500m"}, {"c", "1m"}}, "a b"},
    {"no room", {}, 4, {{"a", "3", true}, {"b", "2"}}, "", "cpu 2, with 3 of 4 in use"},
    {"reserved CPU", {}, 4, {{"a", "2", true}, {"b", "3"}, {"c"}, {"d", "1"}}, "c", "reserved"},
    {"reserved place", 2, 4, {{"a", "2", true}, {"b", "3"}, {"c"}}, "", "reserved"},
    {"oversized blocks nothing", 1, 4, {{"a", "5"}, {"b", "4"}}, "b"},
    {"measured larger", {}, 4, {{.name = "a", .measured = "cpu=5"}}, "", "never fit"},
    {"measured smaller", {}, 4, {{.name = "a", .cpu = "9", .measured = "none"}}, "a"},
    {"malformed", {}, 4, {{.name = "a", .cpu = "9", .measured = "cpu=-1"}}, "", "cpu 9"},
    {"unmeasured", {}, 4, {{.name = "a", .measured = "unknown: down"}}, "", "created: down"},
    {"unmeasured blocks nothing", 1, 4, {{.name = "a", .measured = "unknown: x"}, {"b"}}, "b"},
    {"unmeasured without a limit", 1, 0, {{.name = "a", .measured = "unknown: x"}}, "a"},
};

TEST_CASE("a queue admits Jobs in order and within its limits") {
  for (const AdmissionCase& row : kAdmissionCases) {
    const JobQueue queue = QueueOfCase(row);
    const std::string why = queue.WhyWaiting(row.jobs.back().name);
    CAPTURE(row.title, why);
    std::vector<std::string> names;
    for (const api::ObjectPtr& job : queue.Admit(64).jobs) names.push_back(job->meta().name());
    CHECK(absl::StrJoin(names, " ") == row.admitted);
    CHECK(why.find(row.why_last_waits) != std::string::npos);
  }
}

TEST_CASE("a Job's demand is that of the pods that can run at once") {
  const struct {
    const char* job;
    const char* pod;  // Beside one container with a limit of 1 CPU.
    int succeeded;
    int cpu;
  } rows[] = {
      {"parallelism: 7", "", 0, 7},
      {"parallelism: 7, completions: 3", "", 0, 3},
      {"parallelism: 4, completions: 5", "", 3, 2},
      {"parallelism: 1", "initContainers: [{resources: {requests: {cpu: 3}}}],", 0, 3},
      {"parallelism: 2",
       "initContainers: [{restartPolicy: Always, resources: {limits: {cpu: 3}}}],", 0, 8},
      {"parallelism: 1", "resources: {requests: {cpu: 5}},", 0, 5},
  };
  for (const auto& row : rows) {
    const std::string yaml = absl::StrCat("status: {succeeded: ", row.succeeded, "}\nspec: {",
                                          row.job, ", template: {spec: {", row.pod,
                                          " containers: [{resources: {limits: {cpu: 1}}}]}}}");
    CAPTURE(yaml);
    auto job = std::make_unique<batchv1::Job>();
    REQUIRE(api::DecodeJson(api::YamlToJson(yaml).value().at(0), job.get()).ok());
    JobQueue queue;
    queue.Put(api::Object::Make(std::move(job)));
    CHECK(queue.used().at("cpu").Value() == row.cpu);
  }
}

TEST_CASE("positions follow the order of admission, with oversized Jobs last") {
  const struct {
    std::vector<QueuedJob> jobs;
    std::vector<int64_t> positions;
  } rows[] = {
      {{{"a", "0", true}, {"b"}, {"c"}}, {0, 1, 2}},
      {{{"a"}, {.name = "b", .priority = 1}, {.name = "c", .priority = -1}}, {2, 1, 3}},
      {{{"a"}, {"b"}, {.name = "c", .user = "u"}}, {1, 3, 2}},
      {{{"a", "5"}, {"b", "6"}, {"c", "4"}}, {2, 3, 1}},
  };
  for (const auto& row : rows) {
    const JobQueue queue = QueueOfCase({"", 1, 4, row.jobs, ""});
    std::vector<int64_t> positions;
    positions.reserve(row.jobs.size());
    for (const QueuedJob& job : row.jobs) positions.push_back(queue.Position(job.name));
    CHECK(positions == row.positions);
  }
}

TEST_CASE("a queue's definition names each limit once") {
  const struct {
    const char* key;
    const char* value;
    bool valid;
    std::optional<int64_t> max_running = std::nullopt;
    size_t resources = 0;
  } rows[] = {
      {"max-running", "3", true, 3},
      {"max-running", "0", true, 0},
      {"max-running", "", true},
      {"max-running", "-1", false},
      {"max-running", "1.5", false},
      {"resources", "", true},
      {"resources", "cpu=4, memory=8Gi,example.com/gpu=1,hugepages-2Mi=2Mi", true, {}, 4},
      {"resources", "cpu=1,cpu=2", false, {}, 1},
      {"resources", "cpu=-1", false},
      {"resources", "cpu", false},
      {"resources", "gpu=1", false},
      {"limit", "3", false},
  };
  for (const auto& row : rows) {
    CAPTURE(row.key, row.value);
    corev1::ConfigMap map;
    (*map.mutable_data())[row.key] = row.value;
    std::vector<api::FieldError> errors;
    const QueueDefinition definition = ParseQueueDefinition(map, &errors);
    CHECK(errors.empty() == row.valid);
    CHECK(definition.max_running.value_or(-1) == row.max_running.value_or(-1));
    CHECK(definition.resources.size() == row.resources);
  }
}

}  // namespace
}  // namespace skiff::client
