// Custom resources whose objects a webhook converts, for whoever is in the process.
#include "api/custom_kind.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"
#include "tests/api/from_json.h"
#include "tests/apiserver/converter_fixture.h"
#include "tests/apiserver/rest_fixture.h"

namespace skiff::apiserver {
namespace {

using Definition = apiextensionsv1::CustomResourceDefinition;

const api::ResourceInfo& WidgetsIn(absl::string_view version) {
  return api::CustomKind({"example.com", version, "widgets", "Widget", true});
}

class ConvertedServer {
 public:
  ConvertedServer() {
    REQUIRE(
        server
            .Create(std::make_unique<Definition>(api::FromJson<Definition>(ConvertedWidgets("v1"))))
            .ok());
    const auto accept = [](Definition* one) {
      *one->mutable_status()->mutable_accepted_names() = one->spec().names();
      for (const char* type : {"NamesAccepted", "Established"}) {
        auto* condition = one->mutable_status()->add_conditions();
        condition->set_type(type);
        condition->set_status("True");
      }
    };
    REQUIRE(server.Edit<Definition>("widgets.example.com", accept, "status").ok());
  }

  void StoreInSecond() {
    REQUIRE(server
                .Edit<Definition>("widgets.example.com",
                                  [](Definition* one) {
                                    one->mutable_spec()->mutable_versions(0)->set_storage(true);
                                    one->mutable_spec()->mutable_versions(1)->set_storage(false);
                                  })
                .ok());
  }
  absl::StatusOr<api::ObjectPtr> Create(absl::string_view version, const std::string& name,
                                        absl::string_view spec) {
    api::MessagePtr widget(WidgetsIn(version).prototype->New());
    REQUIRE(
        api::DecodeJson(absl::StrCat(R"({"metadata": {"namespace": "default", "name": ")", name,
                                     R"(", "finalizers": ["example.com/f"]}, "spec": )", spec, "}"),
                        widget.get())
            .ok());
    return server.Create(std::move(widget));
  }
  std::vector<api::ObjectPtr> Read(absl::string_view version) {
    const auto listed = server.Wait<client::ListResult>([&](auto done) {
      server.server->List(WidgetsIn(version), {}, server.loop.get(), std::move(done));
    });
    REQUIRE(listed.ok());
    return listed->items;
  }

  Converter hook;
  SimServer server{{}, DefaultAdmission(), true, hook.Port()};
};

TEST_CASE("WhatTheControlPlaneDoesNeedsNoConversion") {
  ConvertedServer it;
  REQUIRE(it.Create("v1", "a", R"({"size": 3})").ok());
  it.StoreInSecond();
  it.hook.failure = absl::UnavailableError("gone");
  // A view in today's version shows what is stored in an earlier one.
  std::vector<api::ObjectPtr> seen = it.Read("v2");
  REQUIRE(seen.size() == 1);
  CHECK(&seen[0]->resource() == &WidgetsIn("v1"));
  CHECK(it.server.One(client::Write::Delete(*seen[0])).ok());
  seen = it.Read("v2");
  REQUIRE(seen.size() == 1);
  CHECK(seen[0]->meta().has_deletion_timestamp());
  api::MessagePtr freed = seen[0]->Copy();
  api::MutableMetaOf(freed.get())->clear_finalizers();
  const auto gone = it.server.Update(std::move(freed));
  INFO(Text(gone.status()));
  CHECK(gone.ok());
  CHECK(it.Read("v2").empty());
  CHECK(it.hook.TakeAsked().empty());
}

TEST_CASE("AnObjectThatGoesWithItsDefinitionIsGoneForLaterWrites") {
  ConvertedServer it;
  const auto widget = it.Create("v1", "a", R"({"size": 3})");
  REQUIRE(widget.ok());
  REQUIRE(it.server.Delete<Definition>("widgets.example.com").ok());
  auto definition = it.server.Find<Definition>("widgets.example.com")->CopyAs<Definition>();
  definition->mutable_metadata()->clear_finalizers();
  api::MessagePtr labeled = (*widget)->Copy();
  (*api::MutableMetaOf(labeled.get())->mutable_labels())["app"] = "web";
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Update(std::move(labeled)));
  writes.push_back(client::Write::Update(std::move(definition)));
  writes.push_back(client::Write::Delete(**widget));
  CHECK(absl::IsNotFound(it.server.Write(std::move(writes)).status()));
}

TEST_CASE("WritesOfOneTransactionAreConvertedTogether") {
  ConvertedServer it;
  std::vector<client::Write> writes;
  for (const char* name : {"a", "b", "c"}) {
    api::MessagePtr widget(WidgetsIn("v2").prototype->New());
    REQUIRE(api::DecodeJson(R"({"metadata": {"namespace": "default"}, "spec": {"width": 3}})",
                            widget.get())
                .ok());
    api::MutableMetaOf(widget.get())->set_name(name);
    writes.push_back(client::Write::Create(std::move(widget)));
  }
  const auto written = it.server.Write(std::move(writes));
  INFO(Text(written.status()));
  REQUIRE(written.ok());
  CHECK(&written->items[2].object->resource() == &WidgetsIn("v2"));
  CHECK(it.hook.TakeAsked() == "v1: a b c, v2: a b c");
  CHECK(absl::StrContains(*it.Read("v2")[0]->Json(), R"("size":3)"));
}

TEST_CASE("AWriteThatWaitsForAConversionHoldsUpNobody") {
  ConvertedServer it;
  it.hook.Hold();
  api::MessagePtr widget(WidgetsIn("v2").prototype->New());
  REQUIRE(api::DecodeJson(
              R"({"metadata": {"namespace": "default", "name": "a"}, "spec": {"width": 3}})",
              widget.get())
              .ok());
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Create(std::move(widget)));
  std::optional<absl::StatusOr<Written>> written;
  it.server.server->Write(std::move(writes), {}, it.server.loop.get(),
                          [&](absl::StatusOr<Written> result) { written = std::move(result); });
  it.server.sim.RunDue();
  CHECK(it.server.Create(Map("m")).ok());
  CHECK_FALSE(written.has_value());
  it.hook.Release();
  it.server.sim.RunDue();
  REQUIRE(written.has_value());
  CHECK(written->ok());
}

TEST_CASE("PoliciesKnowTheirParametersInTheVersionThatTheyName") {
  using Policy = admissionregistrationv1::ValidatingAdmissionPolicy;
  using PolicyBinding = admissionregistrationv1::ValidatingAdmissionPolicyBinding;
  ConvertedServer it;
  REQUIRE(it.Create("v1", "limits", R"({"size": 3})").ok());
  REQUIRE(it.server
              .Create(std::make_unique<Policy>(api::FromJson<Policy>(R"({
      "metadata": {"name": "p"}, "spec": {
        "paramKind": {"apiVersion": "example.com/v2", "kind": "Widget"},
        "matchConstraints": {"resourceRules": [{"operations": ["CREATE"],
            "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}]},
        "validations": [{"expression": "object.metadata.name.size() < params.spec.width"}]}})")))
              .ok());
  const auto bind = [&](const char* name, const char* to) {
    REQUIRE(it.server
                .Create(std::make_unique<PolicyBinding>(api::FromJson<PolicyBinding>(absl::StrCat(
                    R"({"metadata": {"name": ")", name, R"("}, "spec": {"policyName": "p",
                        "validationActions": ["Deny"], "paramRef": {
                          "parameterNotFoundAction": "Deny", )",
                    to, "}}}"))))
                .ok());
  };
  bind("by-name", R"("name": "limits")");
  CHECK(it.server.Create(Map("ab")).ok());
  CHECK(it.hook.TakeAsked() == "v2: limits");
  CHECK(absl::EndsWith(Text(it.server.Create(Map("abc")).status()),
                       "failed expression: object.metadata.name.size() < params.spec.width"));
  REQUIRE(it.server.Delete<PolicyBinding>("by-name").ok());
  bind("by-labels", R"("selector": {})");
  CHECK(it.server.Create(Map("cd")).ok());
  CHECK_FALSE(it.server.Create(Map("cde")).ok());
}

}  // namespace
}  // namespace skiff::apiserver
