// `skiff apply`: kubectl's client-side apply.
#include <iostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cli/commands.h"
#include "cli/targets.h"
#include "sdk/objects/three_way.h"

namespace skiff::cli {
namespace {

using api::JsonValue;

constexpr char kApplyQuery[] = "?fieldManager=skiff&fieldValidation=Strict";
constexpr int kDiscoveryAttempts = 200;  // 50 ms apart.

// Returns "created", "configured" or "unchanged".
absl::StatusOr<std::string> ApplyObject(ApiClient& client, const Target& target, JsonValue object) {
  JsonValue& meta = object.Member("metadata");
  if (target.type.namespaced) {
    meta.Member("namespace") = JsonValue::String(target.name_space);
  } else {
    meta.Erase("namespace");
  }
  const absl::StatusOr<JsonValue> live = client.GetJson(target.Path());
  if (absl::IsNotFound(live.status())) {
    meta.Erase("resourceVersion");  // The manifest may be what `get` printed.
    SKIFF_RETURN_IF_ERROR(client
                              .Call("POST", target.type.Path(target.name_space) + kApplyQuery,
                                    sdk::WithLastApplied(object).ToString())
                              .status());
    return "created";
  }
  SKIFF_RETURN_IF_ERROR(live.status());
  // Without a schema no list has a merge key, and the result is a JSON merge patch.
  const JsonValue patch = sdk::ThreeWayPatch(
      sdk::LastAppliedOf(*live), sdk::WithLastApplied(object), *live, target.type.schema);
  SKIFF_ASSIGN_OR_RETURN(
      const std::string reply,
      client.Call("PATCH", target.Path() + kApplyQuery, patch.ToString(),
                  target.type.schema == nullptr ? "application/merge-patch+json"
                                                : "application/strategic-merge-patch+json"));
  SKIFF_ASSIGN_OR_RETURN(const JsonValue now, JsonValue::Parse(reply));
  const bool same = MemberOf(now, "metadata").TextOf("resourceVersion") ==
                    MemberOf(*live, "metadata").TextOf("resourceVersion");
  return same ? "unchanged" : "configured";
}

// "GROUP/VERSION KIND" for each version that a CustomResourceDefinition serves.
void AddDefinedKinds(const JsonValue& definition, std::set<std::string>* kinds) {
  const JsonValue& spec = MemberOf(definition, "spec");
  for (const JsonValue& version : MemberOf(spec, "versions").items()) {
    if (!MemberOf(version, "served").boolean()) continue;
    kinds->insert(absl::StrCat(spec.TextOf("group"), "/", version.TextOf("name"), " ",
                               MemberOf(spec, "names").TextOf("kind")));
  }
}

}  // namespace

absl::Status Apply(const Common& common, const Selection& selection) {
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Manifest> manifests, ReadManifests(selection));
  std::vector<absl::Status> errors;
  std::set<std::string> just_defined;
  for (const Manifest& manifest : manifests) {
    absl::StatusOr<Target> target = TargetOf(session, manifest);
    // A kind is served a moment after its definition is stored.
    if (just_defined.erase(absl::StrCat(manifest.object.TextOf("apiVersion"), " ",
                                        manifest.object.TextOf("kind"))) != 0) {
      for (int i = 0; i < kDiscoveryAttempts && absl::IsNotFound(target.status()); ++i) {
        http::Cancellation().Sleep(absl::Milliseconds(50));
        target = TargetOf(session, manifest);
      }
    }
    if (!target.ok()) {
      errors.push_back(target.status());
      continue;
    }
    const std::string label = target->type.Label(target->name);
    const auto outcome = ApplyObject(session.client(), *target, manifest.object);
    if (!outcome.ok()) {
      errors.push_back(Annotate(outcome.status(), absl::StrCat(manifest.source, ": ", label)));
      if (absl::IsUnavailable(outcome.status())) break;
      continue;
    }
    std::cout << label << " " << *outcome << "\n";
    if (target->type.kind == "CustomResourceDefinition") {
      AddDefinedKinds(manifest.object, &just_defined);
    }
  }
  return JoinErrors(errors);
}

}  // namespace skiff::cli
