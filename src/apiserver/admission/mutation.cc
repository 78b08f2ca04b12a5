#include "apiserver/admission/mutation.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/errors.h"
#include "api/field_merge.h"
#include "api/patch.h"
#include "apiserver/admission/webhook_review.h"
#include "apiserver/custom/definition.h"
#include "base/status.h"
#include "cel/patch_types.h"

namespace skiff::apiserver {
namespace {

// Collects the paths of atomic lists, maps and structs. Applying one would silently drop what the
// object has there and the configuration leaves out.
void FindAtomicValues(const api::MergeType& type, const api::JsonValue& value,
                      const std::string& path, std::vector<std::string>* found) {
  if (!value.is_array() && !value.is_object()) return;
  using Shape = api::MergeType::Shape;
  if (type.atomic || type.shape == Shape::kOpaque ||
      (type.shape == Shape::kDeduced && value.is_array())) {
    return found->push_back(path);
  }
  for (const auto& [name, member] : value.entries()) {
    if (!type.declares(name)) continue;
    FindAtomicValues(*type.Member(name), member, absl::StrCat(path, ".", name), found);
  }
  for (size_t i = 0; type.element != nullptr && i < value.items().size(); ++i) {
    FindAtomicValues(*type.element, value.items()[i], absl::StrCat(path, "[", i, "]"), found);
  }
}

absl::Status MutationError(absl::string_view doing, absl::string_view cause) {
  return absl::InvalidArgumentError(absl::StrCat(doing, ": ", cause));
}

// Merges as server-side apply does, but without field managers: nothing is removed.
absl::StatusOr<std::string> MergeConfiguration(const api::MergeType& type,
                                               const std::string& object_json,
                                               const std::string& config_json) {
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue live, api::JsonValue::Parse(object_json));
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue config, api::JsonValue::Parse(config_json));
  if (!config.is_object()) return absl::InvalidArgumentError("the result is not an Object");
  for (const char* member : {"apiVersion", "kind"}) {
    config.Erase(member);
    if (type.Member(member) == nullptr) live.Erase(member);
  }
  if (const absl::Status fits = api::CheckDocument(type, config, false); !fits.ok()) {
    return MutationError("failed to convert patch object to typed object", fits.message());
  }
  std::vector<std::string> atomic;
  FindAtomicValues(type, config, "", &atomic);
  if (!atomic.empty()) {
    return MutationError(
        "invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs",
        absl::StrJoin(atomic, ", "));
  }
  if (const absl::Status fits = api::CheckDocument(type, live, true); !fits.ok()) {
    return MutationError("failed to convert original object to typed object", fits.message());
  }
  return api::MergeDocuments(type, live, config).ToString();
}

absl::StatusOr<api::MessagePtr> DecodeMutated(const google::protobuf::Message& prototype,
                                              const std::string& json) {
  api::MessagePtr out(prototype.New());
  api::DecodeNotes notes;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(json, out.get(), &notes));
  if (notes.unknown_or_duplicate.empty()) return out;
  return MutationError("strict decoding error", absl::StrJoin(notes.unknown_or_duplicate, ", "));
}

}  // namespace

CompiledMutation CompileMutation(const admissionregistrationv1::Mutation& mutation,
                                 ExpressionScope scope) {
  scope.patch_types = true;
  CompiledMutation out;
  out.is_json_patch = mutation.patch_type() == "JSONPatch";
  out.expression =
      CompileExpression(out.is_json_patch ? mutation.json_patch().expression()
                                          : mutation.apply_configuration().expression(),
                        scope, {});
  if (out.expression.program == nullptr) return out;
  const cel::Type wanted = out.is_json_patch
                               ? cel::Type::List(*cel::FindPatchType(cel::kJsonPatchTypeName))
                               : *cel::FindPatchType(cel::kObjectTypeName);
  if (const cel::Type& type = out.expression.program->type(); type != wanted) {
    out.expression.error =
        absl::StrCat("must evaluate to ", wanted.ToString(), " but got ", type.ToString());
    out.expression.program = nullptr;
  }
  return out;
}

absl::StatusOr<api::MessagePtr> ApplyMutation(const CompiledMutation& mutation,
                                              const AdmissionRequest& request, SeenRequest* seen) {
  int64_t budget = cel::kCostBudget;
  SKIFF_ASSIGN_OR_RETURN(const cel::Value result,
                         seen->values().Evaluate(mutation.expression, &budget));
  SKIFF_ASSIGN_OR_RETURN(const std::string change,
                         cel::PatchValueJson(result, seen->values().arena()));
  const google::protobuf::Message& object = *seen->object();
  const std::string before = SeenJson(request, *seen, object);
  if (mutation.is_json_patch) {
    const auto patched = api::JsonPatch(before, change);
    if (api::IsFailedPatchTest(patched.status())) return nullptr;
    if (!patched.ok()) return MutationError("JSON Patch", api::PatchErrorCause(patched.status()));
    auto decoded = DecodeMutated(object, *patched);
    if (!decoded.ok()) return api::InternalError(decoded.status().message());
    return decoded;
  }
  const api::MergeType& type =
      api::IsCustom(object)
          ? *request.custom->definition->Find(seen->resource().version)->merge_type
          : api::MergeTypeOf(object.GetDescriptor());
  const auto merged = MergeConfiguration(type, before, change);
  absl::StatusOr<api::MessagePtr> decoded =
      merged.ok() ? DecodeMutated(object, *merged) : merged.status();
  if (!decoded.ok()) return MutationError("error applying patch", decoded.status().message());
  return decoded;
}

}  // namespace skiff::apiserver
