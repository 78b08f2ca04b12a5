// What a node may ask of the blob route.
#include "server/workers/blob_routes.h"

#include <catch2/catch.hpp>
#include <map>

#include "client/run_data.h"
#include "http/parser.h"

namespace skiff::server {
namespace {

class ObjectsInMap final : public store::Snapshot {
 public:
  void Add(api::MessagePtr message) {
    const api::ObjectPtr object = api::Object::Make(std::move(message));
    objects_[store::Key(object->resource(), object->meta().namespace_(), object->meta().name())] =
        object;
  }

  uint64_t revision() const override { return 1; }
  api::ObjectPtr Get(absl::string_view key) const override {
    const auto found = objects_.find(std::string(key));
    return found == objects_.end() ? nullptr : found->second;
  }
  void Scan(
      absl::string_view prefix, absl::string_view /*after*/,
      absl::FunctionRef<bool(absl::string_view, const api::ObjectPtr&)> visit) const override {
    for (const auto& [key, object] : objects_) {
      if (key.starts_with(std::string(prefix)) && !visit(key, object)) return;
    }
  }
  size_t Count(absl::string_view /*prefix*/) const override { return objects_.size(); }

 private:
  std::map<std::string, api::ObjectPtr> objects_;
};

std::string BlobOfDigit(char digit) { return client::BlobId(std::string(64, digit), 1); }

// The pod on node "n" takes blob 1 directly, and blob 2 from another Job.
ObjectsInMap PodWithTwoInputs() {
  using Kind = client::DataInput::Kind;
  auto pod = std::make_unique<corev1::Pod>();
  pod->mutable_metadata()->set_name("p");
  pod->mutable_metadata()->set_namespace_("a");
  (*pod->mutable_metadata()->mutable_annotations())[client::kRunDataAnnotation] =
      client::EncodeDataInputs({{Kind::kFile, "one", BlobOfDigit('1')},
                                {Kind::kMember, "two", "", "out", "first", "first-uid"}});
  metav1::OwnerReference* job = pod->mutable_metadata()->add_owner_references();
  job->set_api_version("batch/v1");
  job->set_kind("Job");
  job->set_uid("uid");
  job->set_controller(true);
  pod->mutable_spec()->set_node_name("n");
  auto source = std::make_unique<corev1::Secret>();
  source->mutable_metadata()->set_name(client::RunSourceName("uid", "first-uid"));
  source->mutable_metadata()->set_namespace_("a");
  source->set_type("skiff.dev/run-input");
  (*source->mutable_data())[client::kOutputsBlobKey] = BlobOfDigit('2');
  ObjectsInMap state;
  state.Add(std::move(pod));
  state.Add(std::move(source));
  return state;
}

TEST_CASE("ANodeReachesOnlyTheBlobsOfItsOwnPods") {
  const auto [node, query, allowed] = GENERATE(table<std::string, std::string, bool>(
      {{"n", "read&namespace=a&id=" + BlobOfDigit('1'), true},
       {"n", "read&namespace=a&id=" + BlobOfDigit('2'), true},
       {"n", "read&namespace=a&id=" + BlobOfDigit('3'), false},
       {"n", "read&namespace=b&id=" + BlobOfDigit('1'), false},
       {"n", "read&id=" + BlobOfDigit('1'), false},
       {"other", "read&namespace=a&id=" + BlobOfDigit('1'), false},
       {"n", "begin&namespace=a", true},
       {"n", "begin&namespace=b", false},
       {"other", "begin&namespace=a", false},
       {"other", "release&namespace=a", false}}));
  CAPTURE(node, query);
  http::Request request;
  REQUIRE(http::ReadTarget("/?blob=" + query, &request));
  CHECK(AuthorizeNodeBlobRequest(PodWithTwoInputs(), node, request).ok() == allowed);
}

}  // namespace
}  // namespace skiff::server
