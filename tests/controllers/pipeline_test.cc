// The pipeline controller, with the Job and queue controllers, in virtual time.
#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/storage.h"
#include "client/job_failure.h"
#include "client/job_queue.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "controllers/pipeline/pipeline_plan.h"
#include "tests/controllers/world.h"

namespace skiff::controllers {
namespace {

class PipelineWorld : public World {
 public:
  using World::World;

  static std::unique_ptr<batchv1::Job> Manifest(const std::string& name,
                                                const std::vector<api::ObjectPtr>& sources) {
    auto job = WorkJob(1, 1);
    job->mutable_metadata()->set_name(name);
    job->mutable_spec()->set_backoff_limit(0);
    std::vector<client::DataInput> inputs;
    for (const api::ObjectPtr& source : sources) {
      inputs.push_back({client::DataInput::Kind::kMember, absl::StrCat("/in/", inputs.size()), "",
                        "model", source->meta().name(), source->meta().uid()});
    }
    auto& notes =
        *job->mutable_spec()->mutable_template_()->mutable_metadata()->mutable_annotations();
    notes[client::kRunAnnotation] = "true";
    notes[client::kRunDataAnnotation] = client::EncodeDataInputs(inputs);
    if (sources.empty()) return job;
    job->mutable_spec()->set_suspend(true);
    (*job->mutable_metadata()->mutable_labels())[client::kAwaitsJobsLabel] = "true";
    return job;
  }
  api::ObjectPtr Submit(const std::string& name, const std::vector<api::ObjectPtr>& sources = {}) {
    api::ObjectPtr job = Create(Manifest(name, sources));
    Settle();
    return job;
  }
  api::ObjectPtr Job(const std::string& name) const { return Get<batchv1::Job>(name); }
  api::ObjectPtr PodOf(const std::string& job) const {
    for (const api::ObjectPtr& pod : All<corev1::Pod>()) {
      if (pod->meta().labels().at("job-name") == job) return pod;
    }
    return nullptr;
  }

  // As a kubelet does before it reports the exit.
  void StoreOutputs(const api::ObjectPtr& job, const char* key, const std::string& value,
                    int ended = 1) {
    auto secret = std::make_unique<corev1::Secret>();
    metav1::ObjectMeta* meta = secret->mutable_metadata();
    meta->set_name(absl::StrCat("output-", 100 - ended, "-", job->meta().name()));
    meta->set_namespace_("default");
    *meta->add_owner_references() = MakeControllerRef(*job);
    (*meta->mutable_labels())[client::kRunOutputOfLabel] = job->meta().uid();
    (*meta->mutable_annotations())[client::kRunEndedAnnotation] = absl::StrCat(ended);
    secret->set_type(client::kRunOutputType);
    (*secret->mutable_data())[key] = value;
    (*secret->mutable_data())[client::kLogKey] = "the log";
    Create(std::move(secret));
  }
  void Finish(const api::ObjectPtr& job, int code = 0) {
    StoreOutputs(job, client::kOutputsKey, "of " + job->meta().name());
    Exit(PodOf(job->meta().name()), code);
    Settle();
  }
  void Cancel(const std::string& name) {
    auto job = Job(name)->CopyAs<batchv1::Job>();
    (*job->mutable_metadata()->mutable_annotations())[client::kCancelledAnnotation] = "true";
    job->mutable_spec()->set_active_deadline_seconds(0);
    if (job->spec().suspend()) job->mutable_spec()->set_parallelism(0);
    job->mutable_spec()->set_suspend(false);
    Update(std::move(job));
    Settle();
  }

  // Returns "KEY=VALUE", or "" without a copy.
  std::string Copy(const api::ObjectPtr& job, const api::ObjectPtr& source) const {
    const auto copy =
        Get<corev1::Secret>(client::RunSourceName(job->meta().uid(), source->meta().uid()));
    if (copy == nullptr) return "";
    const auto& data = copy->As<corev1::Secret>().data();
    REQUIRE(data.size() == 1);
    CHECK(copy->As<corev1::Secret>().type() == client::kRunInputType);
    return data.begin()->first + "=" + data.begin()->second;
  }
  // Returns "CAUSE: MESSAGE" as a client reports them, or "" if the Job has not failed.
  std::string Failure(const std::string& name) const {
    const api::ObjectPtr object = Job(name);
    const auto& job = object->As<batchv1::Job>();
    const auto* end = api::FindCondition(job.status().conditions(), "Failed");
    if (end == nullptr) return "";
    CHECK(end->reason() == client::kInputJobFailedReason);
    CHECK(PodOf(name) == nullptr);
    const auto cause = client::CauseOfJobFailure(job, end->reason(), end->message(), nullptr);
    return cause.name + ": " + cause.message;
  }
};

constexpr char kSourceDeleted[] =
    "InputUnavailable: the input Job \"a\" was deleted or replaced before its outputs were taken";

TEST_CASE("A Job starts with its last source, and a copied source may be deleted") {
  PipelineWorld world;
  const auto a = world.Submit("a");
  const auto b = world.Submit("b");
  const auto pick = world.Submit("pick", {a, b, a});
  world.Finish(a);
  CHECK(world.Copy(pick, a) == "outputs=of a");
  world.Delete(*a);
  world.Settle();
  world.Restart();
  CHECK(world.PodOf("pick") == nullptr);
  world.Finish(b);
  CHECK(world.Copy(pick, a) == "outputs=of a");
  CHECK(world.Copy(pick, b) == "outputs=of b");
  CHECK(world.PodOf("pick") != nullptr);
  CHECK_FALSE(world.Job("pick")->meta().labels().contains(client::kAwaitsJobsLabel));
  world.Delete(*pick);
  world.Settle();
  CHECK(world.Copy(pick, a).empty());
}

TEST_CASE("Sources that ended while the pipeline controller was down are copied in steps") {
  PipelineWorld world(7, {"job-pipeline-controller"});
  std::vector<api::ObjectPtr> sources;
  sources.reserve(40);
  for (int i = 0; i < 40; ++i) sources.push_back(world.Submit(absl::StrCat("t", i)));
  const auto pick = world.Submit("pick", sources);
  for (const auto& source : sources) world.Finish(source);
  CHECK(world.PodOf("pick") == nullptr);
  world.Restart();
  CHECK(world.PodOf("pick") != nullptr);
  for (const auto& source : sources) {
    CHECK(world.Copy(pick, source) == "outputs=of " + source->meta().name());
  }
}

TEST_CASE("The outputs of a source's last attempt are taken") {
  PipelineWorld world;
  const auto a = world.Submit("a");
  const auto b = world.Submit("b", {a});
  const std::string blob = client::BlobId(std::string(64, 'a'), 5);
  world.StoreOutputs(a, client::kOutputsKey, "second", 9);
  world.StoreOutputs(a, client::kOutputsBlobKey, blob, 10);
  world.Settle();
  CHECK(world.Copy(b, a).empty());
  world.Finish(a);
  CHECK(world.Copy(b, a) == "outputs-blob=" + blob);
}

TEST_CASE("A source that is deleted as soon as it is complete still gives its outputs") {
  PipelineWorld world;
  auto manifest = PipelineWorld::Manifest("a", {});
  manifest->mutable_spec()->set_ttl_seconds_after_finished(0);
  const auto a = world.Create(std::move(manifest));
  const auto b = world.Submit("b", {a});
  world.Finish(a);
  CHECK(world.Job("a") == nullptr);
  CHECK(world.Copy(b, a) == "outputs=of a");
  CHECK(world.PodOf("b") != nullptr);
}

TEST_CASE("A waiting Job joins its queue only after its upload and its sources") {
  PipelineWorld world;
  const auto a = world.Submit("a");
  auto manifest = PipelineWorld::Manifest("b", {a});
  (*manifest->mutable_metadata()->mutable_annotations())[client::kNextQueueAnnotation] = "gpu";
  (*manifest->mutable_metadata()->mutable_annotations())[client::kRunUploadingAnnotation] = "true";
  const auto b = world.Create(std::move(manifest));
  world.Finish(a);
  CHECK(world.Copy(b, a).empty());
  CHECK(client::QueueOfJob(world.Job("b")->meta()).empty());
  auto uploaded = world.Job("b")->CopyAs<batchv1::Job>();
  uploaded->mutable_metadata()->mutable_annotations()->erase(client::kRunUploadingAnnotation);
  world.Update(std::move(uploaded));
  world.Settle();
  CHECK(world.Copy(b, a) == "outputs=of a");
  CHECK(client::QueueOfJob(world.Job("b")->meta()) == "gpu");
  CHECK(world.Job("b")->As<batchv1::Job>().spec().suspend());
}

TEST_CASE("The cause of a failed source goes down the chain, and outlives the source") {
  PipelineWorld world;
  const auto a = world.Submit("a");
  const auto slow = world.Submit("slow");
  const auto b = world.Submit("b", {slow, a});
  world.Submit("c", {b});
  world.Finish(a, 3);
  world.Delete(*a);
  world.Settle();
  world.Submit("late", {b});
  for (const char* name : {"b", "c", "late"}) {
    CHECK(world.Failure(name) ==
          "ExitCode: the input Job \"a\" failed: the command exited with code 3");
  }
}

TEST_CASE("A Job fails if its source cannot give outputs") {
  PipelineWorld world;
  const auto a = world.Submit("a");
  world.Submit("b", {a});
  SECTION("deleted") {
    world.Delete(*a, GENERATE("Background", "Foreground"));
    world.Settle();
    CHECK(world.Failure("b") == kSourceDeleted);
  }
  SECTION("replaced") {
    world.Delete(*a);
    world.Settle();
    world.Finish(world.Submit("a"));
    world.Submit("c", {a});
    CHECK(world.Failure("c") == kSourceDeleted);
  }
  SECTION("cancelled") {
    world.Cancel("a");
    CHECK(world.Failure("b") == "Cancelled: the input Job \"a\" was cancelled");
  }
  SECTION("in the older format") {
    world.StoreOutputs(a, client::kRunDataKey, "bundle", 2);
    world.Finish(a);
    CHECK_THAT(world.Failure("b"), Catch::Contains("an older release of Skiff"));
  }
  SECTION("malformed") {
    auto manifest = PipelineWorld::Manifest("c", {a});
    (*manifest->mutable_spec()
          ->mutable_template_()
          ->mutable_metadata()
          ->mutable_annotations())[client::kRunDataAnnotation] = "[1]";
    world.Create(std::move(manifest));
    world.Settle();
    CHECK_THAT(world.Failure("c"), Catch::Contains("is not a JSON array of inputs"));
  }
}

TEST_CASE("A waiting Job that is cancelled takes nothing, and fails those that wait for it") {
  PipelineWorld world;
  const auto a = world.Submit("a");
  const auto b = world.Submit("b", {a});
  world.Submit("c", {b});
  world.Cancel("b");
  CHECK(world.Failure("c") == "Cancelled: the input Job \"b\" was cancelled");
  world.Finish(a);
  CHECK(HasJobEnded(*world.Job("b")));
  CHECK(world.Copy(b, a).empty());
  CHECK(world.PodOf("b") == nullptr);
}

TEST_CASE("A source whose Secrets were not read yet neither fails nor starts a Job") {
  PipelineWorld world(7, {"job-pipeline-controller"});
  const auto a = world.Submit("a");
  const auto b = world.Submit("b", {a});
  world.Finish(a);
  std::vector<PipelineSource> sources = SourcesOfJob(*b);
  sources.at(0).ended = world.Job("a");
  sources.at(0).deleted = GENERATE(false, true);
  CHECK(PlanPipeline(*b, sources).writes.empty());
}

TEST_CASE("The pipeline controller reconciles no Job without the label") {
  PipelineWorld world;
  world.Finish(world.Submit("a"));
  CHECK_THAT(world.metrics(),
             Catch::Contains("reconciles_total{controller=\"job-pipeline-controller\"} 0\n"));
}

}  // namespace
}  // namespace skiff::controllers
