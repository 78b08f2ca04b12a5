#include "apiserver/openapi/openapi.h"

#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "api/kubernetes_version.h"
#include "api/resource.h"
#include "api/schema.h"
#include "api/types.h"
#include "apiserver/openapi/custom_schema.h"
#include "apiserver/openapi/descriptions.h"
#include "apiserver/openapi/operations.h"
#include "apiserver/openapi/swagger_protobuf.h"
#include "base/fnv1a.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "k8s.io/api/policy/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using api::FieldPlan;
using api::JsonForm;
using api::JsonString;
using api::Plan;
using google::protobuf::FieldDescriptor;

// The tables name none of the API's own extensions: their names follow from their packages.
std::string NameOf(const Plan& plan) {
  const std::string& known = plan.facts->openapi_name();
  if (!known.empty() && !absl::StrContains(known, '_')) return known;
  absl::string_view package = plan.descriptor->full_name();
  absl::ConsumePrefix(&package, "k8s.io.");
  return absl::StrCat("io.k8s.", absl::StrReplaceAll(package, {{"_", "-"}}));
}

// Kinds that are sent, and are no resource's.
struct PartKind {
  const google::protobuf::Descriptor* type;
  const char* group;
  const char* version;
  const char* kind;
};

const PartKind* FindPartKind(const google::protobuf::Descriptor& type) {
  static const PartKind kKinds[] = {
      {autoscalingv1::Scale::descriptor(), "autoscaling", "v1", "Scale"},
      {authenticationv1::TokenRequest::descriptor(), "authentication.k8s.io", "v1", "TokenRequest"},
      {policyv1::Eviction::descriptor(), "policy", "v1", "Eviction"},
      {metav1::DeleteOptions::descriptor(), "", "v1", "DeleteOptions"},
      {metav1::Status::descriptor(), "", "v1", "Status"},
  };
  const auto* const found = std::find_if(std::begin(kKinds), std::end(kKinds),
                                         [&](const PartKind& one) { return one.type == &type; });
  return found == std::end(kKinds) ? nullptr : found;
}

// How one says who one is.
constexpr char kBearerToken[] =
    R"("BearerToken":{"type":"apiKey","description":"Bearer Token authentication",)"
    R"("name":"authorization","in":"header"})";

// The schemas that documents need, in Swagger 2.0's or OpenAPI 3's way of referring.
class Schemas {
 public:
  explicit Schemas(bool v3) : v3_(v3) {}

  void Add(const Plan& plan) {
    const std::string name = NameOf(plan);
    if (!written_.insert(name).second) return;
    all_[name] = Object(plan);
  }

  // The reference to a message's, which it has from then on.
  std::string Use(const google::protobuf::Descriptor* type) {
    const Plan& plan = api::PlanOf(type);
    Add(plan);
    return Ref(NameOf(plan));
  }

  void AddList(const api::ResourceInfo& resource) {
    const std::string item = NameOf(api::PlanOf(resource.prototype->GetDescriptor()));
    AddList(absl::StrCat(item, "List"), item, Gvk(resource, absl::StrCat(resource.kind, "List")));
  }

  // With its list.
  void AddCustom(const CustomVersion& version) {
    const Plan& meta = api::PlanOf(metav1::ObjectMeta::descriptor());
    Add(meta);
    const std::string ref = Ref(NameOf(meta));
    // Swagger's clients do not look into an allOf.
    const std::string own = absl::StrCat(
        "{", kTypeMeta, ",\"metadata\":{\"description\":", JsonString(kMetadataDescription), ",",
        v3_ ? absl::StrCat("\"allOf\":[", ref, "]}") : ref.substr(1), "}");
    const std::string name = CustomSchemaName(version, version.resource->kind);
    all_[name] = CustomSchemaJson(version, own, !v3_);
    const std::string& list_kind = version.definition->list_kind;
    std::string extensions = Gvk(*version.resource, list_kind);
    if (!version.selectable_fields.empty()) {
      absl::StrAppend(&extensions,
                      ",\"x-kubernetes-selectable-fields\":", SelectableFieldsJson(version));
    }
    AddList(CustomSchemaName(version, list_kind), name, extensions);
  }

  std::string Json() const {
    std::string out = "{";
    for (const auto& [name, schema] : all_) {
      absl::StrAppend(&out, out.size() > 1 ? "," : "", JsonString(name), ":", schema);
    }
    return out + "}";
  }

  std::string Ref(absl::string_view name) const {
    return absl::StrCat("{\"$ref\":\"", v3_ ? "#/components/schemas/" : "#/definitions/", name,
                        "\"}");
  }

 private:
  static constexpr char kTypeMeta[] =
      R"("apiVersion":{"type":"string","description":"APIVersion defines the schema that this )"
      R"(object is written in."},)"
      R"("kind":{"type":"string","description":"The kind of object this is."})";

  static std::string Gvk(const api::ResourceInfo& resource, absl::string_view kind) {
    return GvkText(resource.group, kind, resource.version);
  }
  static std::string GvkText(absl::string_view group, absl::string_view kind,
                             absl::string_view version) {
    return absl::StrCat("\"x-kubernetes-group-version-kind\":[{\"group\":\"", group,
                        "\",\"kind\":\"", kind, "\",\"version\":\"", version, "\"}]");
  }

  void AddList(const std::string& name, absl::string_view item, absl::string_view extensions) {
    const Plan& meta = api::PlanOf(metav1::ListMeta::descriptor());
    Add(meta);
    all_[name] = absl::StrCat("{\"type\":\"object\",\"required\":[\"items\"],\"properties\":{",
                              kTypeMeta, ",\"metadata\":", Ref(NameOf(meta)),
                              ",\"items\":{\"type\":\"array\",\"items\":", Ref(item), "}},",
                              extensions, "}");
  }

  std::string Object(const Plan& plan) {
    std::string properties = plan.facts->has_type_meta() ? kTypeMeta : "";
    std::vector<std::string> required;
    Properties(plan, &properties, &required);
    std::string out = absl::StrCat(
        "{\"type\":\"object\",\"description\":", JsonString(DescriptionOf(*plan.descriptor)),
        ",\"properties\":{", properties, "}");
    if (!required.empty()) {
      absl::StrAppend(&out, ",\"required\":[", absl::StrJoin(required, ","), "]");
    }
    const auto resources = api::Resources();
    const auto resource =
        std::find_if(resources.begin(), resources.end(), [&](const api::ResourceInfo& one) {
          return one.prototype->GetDescriptor() == plan.descriptor;
        });
    if (resource != resources.end()) {
      absl::StrAppend(&out, ",", Gvk(*resource, resource->kind));
    } else if (const PartKind* part = FindPartKind(*plan.descriptor)) {
      absl::StrAppend(&out, ",", GvkText(part->group, part->kind, part->version));
    }
    if (!plan.facts->map_type().empty()) {
      absl::StrAppend(&out, ",\"x-kubernetes-map-type\":", JsonString(plan.facts->map_type()));
    }
    return out + "}";
  }

  void Properties(const Plan& plan, std::string* out, std::vector<std::string>* required) {
    for (const FieldPlan& field : plan.fields) {
      if (field.inlined && field.message != nullptr && field.message->form == JsonForm::kObject) {
        Properties(*field.message, out, required);
        continue;
      }
      absl::StrAppend(out, out->empty() ? "" : ",", JsonString(field.json_name), ":",
                      Property(field));
      if (field.facts->required()) required->push_back(JsonString(field.json_name));
    }
  }

  std::string Property(const FieldPlan& field) {
    std::string body = field.message != nullptr ? OfMessage(*field.message) : Scalar(field);
    const FieldFacts& facts = *field.facts;
    std::string extra;
    if (!facts.patch_strategy().empty()) {
      absl::StrAppend(&extra,
                      ",\"x-kubernetes-patch-strategy\":", JsonString(facts.patch_strategy()));
    }
    if (!facts.patch_merge_key().empty()) {
      absl::StrAppend(&extra,
                      ",\"x-kubernetes-patch-merge-key\":", JsonString(facts.patch_merge_key()));
    }
    if (!facts.list_type().empty()) {
      absl::StrAppend(&extra, ",\"x-kubernetes-list-type\":", JsonString(facts.list_type()));
    }
    if (!facts.list_map_key().empty()) {
      std::vector<std::string> keys;
      for (const std::string& key : facts.list_map_key()) keys.push_back(JsonString(key));
      absl::StrAppend(&extra, ",\"x-kubernetes-list-map-keys\":[", absl::StrJoin(keys, ","), "]");
    }
    if (!facts.map_type().empty()) {
      absl::StrAppend(&extra, ",\"x-kubernetes-map-type\":", JsonString(facts.map_type()));
    }
    if (v3_ && !facts.default_value().empty()) {
      absl::StrAppend(&extra, ",\"default\":", facts.default_value());
    }
    std::string description(DescriptionOf(*field.field));
    if (!facts.enum_value().empty() && !facts.enum_closed()) {
      absl::StrAppend(&description, " Values: ", absl::StrJoin(facts.enum_value(), ", "), ".");
    }
    const std::string described = absl::StrCat("\"description\":", JsonString(description), extra);
    if (field.is_list) {
      return absl::StrCat("{\"type\":\"array\",\"items\":", body, ",", described, "}");
    }
    if (field.is_map) {
      return absl::StrCat("{\"type\":\"object\",\"additionalProperties\":", body, ",", described,
                          "}");
    }
    // Swagger's clients do not look into an allOf, but take a description beside a reference.
    if (v3_ && body.find("$ref") != std::string::npos) {
      return absl::StrCat("{\"allOf\":[", body, "],", described, "}");
    }
    return absl::StrCat(body.substr(0, body.size() - 1), ",", described, "}");
  }

  std::string Scalar(const FieldPlan& field) const {
    const FieldDescriptor* value = field.is_map ? field.map_value : field.field;
    switch (value->type()) {
      case FieldDescriptor::TYPE_INT32:
        return R"({"type":"integer","format":"int32"})";
      case FieldDescriptor::TYPE_INT64:
        return R"({"type":"integer","format":"int64"})";
      case FieldDescriptor::TYPE_BOOL:
        return R"({"type":"boolean"})";
      case FieldDescriptor::TYPE_DOUBLE:
        return R"({"type":"number","format":"double"})";
      case FieldDescriptor::TYPE_BYTES:
        return R"({"type":"string","format":"byte"})";
      default:
        return absl::StrCat(R"({"type":"string")", Enum(*field.facts), "}");
    }
  }

  // `kubectl explain` shows them.
  static std::string Enum(const FieldFacts& facts) {
    if (!facts.enum_closed()) return "";
    std::vector<std::string> values;
    for (const std::string& value : facts.enum_value()) values.push_back(JsonString(value));
    std::sort(values.begin(), values.end());
    return absl::StrCat(",\"enum\":[", absl::StrJoin(values, ","), "]");
  }

  std::string OfMessage(const Plan& plan) {
    switch (plan.form) {
      case JsonForm::kObject:
        Add(plan);
        return Ref(NameOf(plan));
      case JsonForm::kTime:
      case JsonForm::kMicroTime:
        return Named(plan, R"({"type":"string","format":"date-time"})");
      case JsonForm::kDuration:
        return Named(plan, R"({"type":"string"})");
      // Swagger 2.0 has no way to say text or a number: this is what its clients take.
      case JsonForm::kQuantity:
        return Named(plan, v3_ ? R"({"oneOf":[{"type":"string"},{"type":"number"}]})"
                               : R"({"type":"string"})");
      case JsonForm::kIntOrString:
        return Named(
            plan,
            v3_ ? R"({"format":"int-or-string","oneOf":[{"type":"integer"},{"type":"string"}]})"
                : R"({"type":"string","format":"int-or-string"})");
      case JsonForm::kStringList:
        return R"({"type":"array","items":{"type":"string"}})";
      default:
        // What definitions say of values may be any of them.
        return Named(plan, absl::StrContains(plan.descriptor->full_name(), "apiextensions")
                               ? "{}"
                               : R"({"type":"object"})");
    }
  }

  // What is no object has a name as well, by which it is explained: <Quantity>.
  std::string Named(const Plan& plan, const char* schema) {
    const std::string name = NameOf(plan);
    if (written_.insert(name).second) all_[name] = schema;
    return Ref(name);
  }

  const bool v3_;
  std::set<std::string> written_;
  std::map<std::string, std::string> all_;
};

void AddPaths(const api::ResourceInfo& resource, const std::string& object, const std::string& list,
              bool v3, Schemas* schemas, std::vector<std::string>* out) {
  const OperationSchemas referred = {
      schemas->Ref(object), schemas->Ref(list),
      [schemas](const google::protobuf::Descriptor* type) { return schemas->Use(type); }};
  for (std::string& path : PathsOf(resource, referred, v3)) out->push_back(std::move(path));
}

void AddResource(const api::ResourceInfo& resource, bool v3, Schemas* schemas,
                 std::vector<std::string>* paths) {
  const Plan& plan = api::PlanOf(resource.prototype->GetDescriptor());
  schemas->Add(plan);
  if (resource.has_verb("list")) schemas->AddList(resource);
  const std::string name = NameOf(plan);
  AddPaths(resource, name, name + "List", v3, schemas, paths);
}

void AddCustom(const CustomVersion& version, bool v3, Schemas* schemas,
               std::vector<std::string>* paths) {
  schemas->AddCustom(version);
  AddPaths(version.served_as, CustomSchemaName(version, version.resource->kind),
           CustomSchemaName(version, version.definition->list_kind), v3, schemas, paths);
}

}  // namespace

OpenApi::OpenApi() {
  for (const api::ResourceInfo& resource : api::Resources()) {
    v3_[GroupVersionPath(resource)].resources.push_back(&resource);
  }
}

void OpenApi::SetCustom(const Custom& custom) {
  if (custom == custom_) return;
  const auto has = [](const Custom& all, const CustomDefinitionPtr& one) {
    return std::find(all.begin(), all.end(), one) != all.end();
  };
  for (const CustomDefinitionPtr& gone : custom_) {
    if (has(custom, gone)) continue;
    for (const CustomVersion& version : gone->versions) {
      const std::string path = GroupVersionPath(*version.resource);
      Part& part = v3_[path];
      part.json = nullptr;
      part.custom.erase(std::remove(part.custom.begin(), part.custom.end(), &version),
                        part.custom.end());
      if (part.custom.empty() && part.resources.empty()) v3_.erase(path);
    }
  }
  for (const CustomDefinitionPtr& come : custom) {
    if (has(custom_, come)) continue;
    for (const CustomVersion& version : come->versions) {
      if (!version.served) continue;
      Part& part = v3_[GroupVersionPath(*version.resource)];
      part.json = nullptr;
      part.custom.push_back(&version);
      // In whatever order they came: who asks another server has the same document.
      std::sort(part.custom.begin(), part.custom.end(), [](const auto* a, const auto* b) {
        return a->resource->resource < b->resource->resource;
      });
    }
  }
  custom_ = custom;
  v2_ = v2_protobuf_ = index_ = nullptr;
}

OpenApi::Text OpenApi::V2(const Custom& custom) {
  const MutexLock lock(&mutex_);
  SetCustom(custom);
  return Swagger();
}

OpenApi::Text OpenApi::V2Protobuf(const Custom& custom) {
  const MutexLock lock(&mutex_);
  SetCustom(custom);
  if (v2_protobuf_ == nullptr) {
    v2_protobuf_ = std::make_shared<const std::string>(SwaggerProtobuf(*Swagger()));
  }
  return v2_protobuf_;
}

OpenApi::Text OpenApi::V3(absl::string_view path, const Custom& custom) {
  const MutexLock lock(&mutex_);
  SetCustom(custom);
  const auto found = v3_.find(path);
  return found == v3_.end() ? nullptr : JsonOf(&found->second);
}

OpenApi::Text OpenApi::V3Index(const Custom& custom) {
  const MutexLock lock(&mutex_);
  SetCustom(custom);
  if (index_ != nullptr) return index_;
  std::vector<std::string> entries;
  for (auto& [path, part] : v3_) {
    const uint64_t hash = Fnv1a(*JsonOf(&part));
    entries.push_back(absl::StrCat("\"", path, "\":{\"serverRelativeURL\":\"/openapi/v3/", path,
                                   "?hash=", absl::Hex(hash, absl::kZeroPad16), "\"}"));
  }
  index_ = std::make_shared<const std::string>(
      absl::StrCat("{\"paths\":{", absl::StrJoin(entries, ","), "}}"));
  return index_;
}

OpenApi::Text OpenApi::Swagger() {
  if (v2_ != nullptr) return v2_;
  Schemas schemas(/*v3=*/false);
  std::vector<std::string> paths;
  for (const api::ResourceInfo& resource : api::Resources()) {
    AddResource(resource, /*v3=*/false, &schemas, &paths);
  }
  for (const CustomDefinitionPtr& definition : custom_) {
    for (const CustomVersion& version : definition->versions) {
      if (!version.served) continue;
      AddCustom(version, /*v3=*/false, &schemas, &paths);
    }
  }
  v2_ = std::make_shared<const std::string>(absl::StrCat(
      R"({"swagger":"2.0","info":{"title":"Kubernetes","version":")", api::kKubernetesVersion,
      R"("},"paths":{)", absl::StrJoin(paths, ","), "},\"definitions\":", schemas.Json(),
      ",\"securityDefinitions\":{", kBearerToken, "},\"security\":[{\"BearerToken\":[]}]}"));
  return v2_;
}

OpenApi::Text OpenApi::JsonOf(Part* part) {
  if (part->json != nullptr) return part->json;
  Schemas schemas(/*v3=*/true);
  std::vector<std::string> paths;
  for (const api::ResourceInfo* resource : part->resources) {
    AddResource(*resource, /*v3=*/true, &schemas, &paths);
  }
  for (const CustomVersion* version : part->custom) {
    AddCustom(*version, /*v3=*/true, &schemas, &paths);
  }
  part->json = std::make_shared<const std::string>(absl::StrCat(
      R"({"openapi":"3.0.0","info":{"title":"Kubernetes","version":")", api::kKubernetesVersion,
      R"("},"paths":{)", absl::StrJoin(paths, ","), "},\"components\":{\"schemas\":",
      schemas.Json(), ",\"securitySchemes\":{", kBearerToken, "}}}"));
  return part->json;
}

}  // namespace skiff::apiserver
