#include "apiserver/admission/expressions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/custom_kind.h"
#include "apiserver/auth/authorizer.h"
#include "apiserver/custom/definition.h"
#include "client/client.h"

namespace skiff::apiserver {
namespace {

using api::JsonValue;
using cel::Kind;
using cel::Type;
using google::protobuf::Message;

// The places of the variables. One that an expression may not name is declared without a name.
enum Slot { kObject, kOld, kRequest, kNamespace, kParams, kAuthorizer, kOwnCheck, kVariables };

// Members that expressions call by their own names, reserved words too: request.namespace.
class PlainFields final : public cel::Fields {
 public:
  explicit PlainFields(std::vector<cel::Field> fields) : fields_(std::move(fields)) {}
  const cel::Field* Find(absl::string_view name) const override {
    const auto found = std::find_if(fields_.begin(), fields_.end(),
                                    [name](const cel::Field& f) { return f.json_name == name; });
    return found == fields_.end() ? nullptr : &*found;
  }

 private:
  const std::vector<cel::Field> fields_;
};

Type Plain(absl::string_view name, std::vector<cel::Field> fields) {
  return Type::Object(name, std::make_shared<const PlainFields>(std::move(fields)));
}

Type MakeRequestType() {
  const Type text(Kind::kString);
  const Type texts = Type::List(text);
  const Type kind =
      Plain("kubernetes.GroupVersionKind", {{"group", text}, {"version", text}, {"kind", text}});
  const Type resource = Plain("kubernetes.GroupVersionResource",
                              {{"group", text}, {"version", text}, {"resource", text}});
  const Type user = Plain(
      "kubernetes.UserInfo",
      {{"username", text}, {"uid", text}, {"groups", texts}, {"extra", Type::Map(text, texts)}});
  return Plain("kubernetes.AdmissionRequest", {{"kind", kind},
                                               {"resource", resource},
                                               {"subResource", text},
                                               {"requestKind", kind},
                                               {"requestResource", resource},
                                               {"requestSubResource", text},
                                               {"name", text},
                                               {"namespace", text},
                                               {"operation", text},
                                               {"userInfo", user},
                                               {"dryRun", Type(Kind::kBool)},
                                               {"options", Type()}});
}

// Times are text where they are read, whatever they are declared as.
Type MakeNamespaceType() {
  const Type text(Kind::kString);
  const Type texts = Type::List(text);
  const Type number(Kind::kInt);
  const Type time(Kind::kTimestamp);
  const Type map = Type::Map(text, text);
  const Type condition = Plain("kubernetes.NamespaceCondition", {{"status", text},
                                                                 {"type", text},
                                                                 {"lastTransitionTime", time},
                                                                 {"message", text},
                                                                 {"reason", text}});
  const Type meta = Plain("kubernetes.NamespaceMetadata", {{"name", text},
                                                           {"generateName", text},
                                                           {"namespace", text},
                                                           {"labels", map},
                                                           {"annotations", map},
                                                           {"UID", text},
                                                           {"creationTimestamp", time},
                                                           {"deletionGracePeriodSeconds", number},
                                                           {"deletionTimestamp", time},
                                                           {"generation", number},
                                                           {"resourceVersion", text},
                                                           {"finalizers", texts}});
  return Plain("kubernetes.Namespace",
               {{"metadata", meta},
                {"spec", Plain("kubernetes.NamespaceSpec", {{"finalizers", texts}})},
                {"status", Plain("kubernetes.NamespaceStatus",
                                 {{"conditions", Type::List(condition)}, {"phase", text}})}});
}

std::vector<cel::Variable> Declarations(const ExpressionScope& scope) {
  static const Type* const request = new Type(MakeRequestType());
  static const Type* const name_space = new Type(MakeNamespaceType());
  const auto name = [](bool there, const char* text) { return there ? text : ""; };
  const bool variables = scope.variables != nullptr;
  return {{"object", scope.object_type},
          {"oldObject", scope.object_type},
          {"request", *request},
          {"namespaceObject", *name_space},
          {name(scope.params, "params"), scope.params_type},
          {name(scope.authorizer, "authorizer"), cel::AuthorizerType()},
          {name(scope.authorizer, "authorizer.requestResource"), cel::ResourceCheckType()},
          {name(variables, "variables"),
           variables ? Plain("kubernetes.variables", *scope.variables) : Type()}};
}

std::string WrongResult(const Type& type, std::initializer_list<Kind> wanted) {
  const std::string names = absl::StrJoin(
      wanted, " ", [](std::string* out, Kind kind) { out->append(Type(kind).RuntimeName()); });
  const std::string what = wanted.size() == 1 ? names : absl::StrCat("one of [", names, "]");
  return absl::StrCat("must evaluate to ", what, " but got ", type.RuntimeName());
}

JsonValue Texts(const std::vector<std::string>& texts) {
  JsonValue out = JsonValue::Array();
  for (const std::string& text : texts) out.items().push_back(JsonValue::String(text));
  return out;
}

void AddText(const char* name, absl::string_view text, JsonValue* to) {
  if (!text.empty()) to->Member(name) = JsonValue::String(text);
}

JsonValue UserJson(const User& user) {
  JsonValue out = JsonValue::Object();
  AddText("username", user.name, &out);
  AddText("uid", user.uid, &out);
  if (!user.groups.empty()) out.Member("groups") = Texts(user.groups);
  if (user.extra.empty()) return out;
  JsonValue& extra = out.Member("extra") = JsonValue::Object();
  for (const auto& [key, values] : user.extra) extra.Member(key) = Texts(values);
  return out;
}

JsonValue Triple(absl::string_view group, absl::string_view version, const char* what,
                 absl::string_view name) {
  JsonValue out = JsonValue::Object();
  out.Member("group") = JsonValue::String(group);
  out.Member("version") = JsonValue::String(version);
  out.Member(what) = JsonValue::String(name);
  return out;
}

const char* OptionsKind(AdmissionRequest::Operation operation) {
  switch (operation) {
    case AdmissionRequest::Operation::kCreate:
      return "CreateOptions";
    case AdmissionRequest::Operation::kUpdate:
      return "UpdateOptions";
    case AdmissionRequest::Operation::kDelete:
      return "DeleteOptions";
    case AdmissionRequest::Operation::kConnect:
      break;
  }
  return "";
}

}  // namespace

Expression CompileExpression(absl::string_view source, const ExpressionScope& scope,
                             std::initializer_list<Kind> results) {
  Expression out;
  out.source = std::string(source);
  auto program = cel::Program::Compile(source, Declarations(scope), scope.patch_types);
  if (!program.ok()) {
    out.error = std::string(program.status().message());
    return out;
  }
  const Type& type = (*program)->type();
  if (results.size() > 0 &&
      std::find(results.begin(), results.end(), type.kind()) == results.end()) {
    out.error = WrongResult(type, results);
    return out;
  }
  out.program = *std::move(program);
  return out;
}

GroupVersionKind KindOf(const api::ResourceInfo& resource, absl::string_view subresource) {
  for (const api::ResourceInfo::Subresource& part : resource.subresources) {
    if (part.name == subresource) return {part.group, part.version, part.kind};
  }
  return {resource.group, resource.version, resource.kind};
}

absl::string_view OperationName(AdmissionRequest::Operation operation) {
  switch (operation) {
    case AdmissionRequest::Operation::kCreate:
      return "CREATE";
    case AdmissionRequest::Operation::kUpdate:
      return "UPDATE";
    case AdmissionRequest::Operation::kDelete:
      return "DELETE";
    case AdmissionRequest::Operation::kConnect:
      break;
  }
  return "CONNECT";
}

const std::string& NamespaceOf(const AdmissionRequest& request) {
  const bool is_namespace = request.resource == &api::ResourceOf<corev1::Namespace>();
  return is_namespace ? request.name : request.name_space;
}

JsonValue RequestJson(const AdmissionRequest& request, const api::ResourceInfo& seen_as) {
  const auto add_names = [&](const char* kind_name, const char* resource_name,
                             const api::ResourceInfo& resource, JsonValue* to) {
    const GroupVersionKind kind = KindOf(resource, request.subresource);
    to->Member(kind_name) = Triple(kind.group, kind.version, "kind", kind.kind);
    to->Member(resource_name) =
        Triple(resource.group, resource.version, "resource", resource.resource);
  };
  JsonValue out = JsonValue::Object();
  add_names("kind", "resource", seen_as, &out);
  AddText("subResource", request.subresource, &out);
  add_names("requestKind", "requestResource", request.asked(), &out);
  AddText("requestSubResource", request.subresource, &out);
  if (!request.name_generated) AddText("name", request.name, &out);
  AddText("namespace", NamespaceOf(request), &out);
  AddText("operation", OperationName(request.operation), &out);
  out.Member("userInfo") = UserJson(request.user);
  out.Member("dryRun") = JsonValue::Bool(request.dry_run);
  const char* const options_kind = OptionsKind(request.operation);
  if (*options_kind == '\0') return out;
  JsonValue& options = out.Member("options") = JsonValue::Object();
  AddText("kind", options_kind, &options);
  AddText("apiVersion", "meta.k8s.io/v1", &options);
  if (request.dry_run) options.Member("dryRun") = Texts({"All"});
  if (request.write == nullptr) return out;
  const client::Write& write = *request.write;
  const bool deletes = request.operation == AdmissionRequest::Operation::kDelete;
  if (!deletes) AddText("fieldManager", write.manager, &options);
  AddText("propagationPolicy", write.propagation_policy, &options);
  if (write.grace_period_seconds.has_value()) {
    options.Member("gracePeriodSeconds") = JsonValue::Number(*write.grace_period_seconds);
  }
  return out;
}

// Asks for the user of the request, or for a service account.
class RequestValues::Checker final : public cel::AccessChecker {
 public:
  explicit Checker(const AdmissionRequest& request) : request_(request) {}

  cel::AccessAnswer Check(const cel::AccessQuestion& question) const override {
    User account;
    const bool other = !question.account_name.empty();
    if (other) account = ServiceAccountUser(question.account_namespace, question.account_name);
    Attributes asked;
    asked.user = other ? &account : &request_.user;
    asked.verb = question.verb;
    asked.path = question.path;
    if (question.path.empty()) {
      asked.group = question.group;
      asked.version = "*";
      asked.resource = question.resource;
      asked.subresource = question.subresource;
      asked.name_space = question.name_space;
      asked.name = question.name;
    }
    const Decision decision = request_.authorizer.Authorize(asked);
    return {decision.allowed(), decision.reason, ""};
  }

 private:
  const AdmissionRequest& request_;
};

class RequestValues::Variables final : public cel::Map {
 public:
  Variables(const std::vector<NamedExpression>& expressions, RequestValues* values)
      : expressions_(expressions), owner_(*values), known_(expressions.size()) {}

  size_t size() const override { return expressions_.size(); }
  bool Find(const cel::Value& key, cel::Arena* arena, cel::Value* value) const override {
    if (key.kind() != Kind::kString) return false;
    for (size_t i = 0; i < expressions_.size(); ++i) {
      if (expressions_[i].name != key.text()) continue;
      *value = Of(i, arena);
      return true;
    }
    return false;
  }
  absl::Span<const cel::Value> Keys(cel::Arena* arena) const override {
    cel::Value* const keys = arena->MakeArray<cel::Value>(size());
    for (size_t i = 0; i < size(); ++i) keys[i] = cel::Value::String(expressions_[i].name);
    return {keys, size()};
  }

  // What variables cost that were worked out since this was last asked.
  int64_t TakeCost() { return std::exchange(cost_, 0); }

 private:
  const cel::Value& Of(size_t index, cel::Arena* arena) const {
    std::optional<cel::Value>& known = known_[index];
    if (known) return *known;
    const NamedExpression& one = expressions_[index];
    // Where it asks for itself.
    known = cel::Value::Error("a variable cannot be made of itself");
    if (one.expression.program == nullptr) {
      known = cel::MakeError(arena, absl::StrCat("composited variable \"", one.name,
                                                 "\" fails to compile: ", one.expression.error));
      return *known;
    }
    int64_t budget = 0;
    const auto result = one.expression.program->Evaluate(owner_.values_, arena, &budget);
    cost_ -= budget;
    known = result.ok()
                ? *result
                : cel::MakeError(arena,
                                 absl::StrCat("composited variable \"", one.name,
                                              "\" fails to evaluate: ", result.status().message()));
    return *known;
  }

  const std::vector<NamedExpression>& expressions_;
  const RequestValues& owner_;
  mutable std::vector<std::optional<cel::Value>> known_;
  mutable int64_t cost_ = 0;
};

RequestValues::RequestValues(const AdmissionRequest& request, const RequestSubject& subject)
    : checker_(std::make_unique<Checker>(request)) {
  values_[kObject] = ObjectValue(subject.object, *subject.resource, request.subresource);
  values_[kOld] = ObjectValue(subject.old, *subject.resource, request.subresource);
  values_[kRequest] = RequestValue(request, *subject.resource);
  if (!request.name_space.empty()) {
    const api::ResourceInfo& namespaces = api::ResourceOf<corev1::Namespace>();
    const api::ObjectPtr found = request.find(namespaces, "", request.name_space);
    if (found != nullptr) {
      // It may be one that the transaction puts there.
      const api::ObjectPtr& kept = *arena_.Make<api::ObjectPtr>(found);
      values_[kNamespace] = ObjectValue(&kept->message(), namespaces, "");
    }
  }
  values_[kAuthorizer] = cel::MakeAuthorizer(checker_.get(), &arena_);
  cel::AccessQuestion own;
  own.group = std::string(request.resource->group);
  own.resource = std::string(request.resource->resource);
  own.subresource = request.subresource;
  own.name_space = NamespaceOf(request);
  own.name = request.name;
  values_[kOwnCheck] = cel::MakeResourceCheck(checker_.get(), std::move(own), &arena_);
}

RequestValues::~RequestValues() = default;

cel::Value RequestValues::ObjectValue(const Message* object, const api::ResourceInfo& resource,
                                      absl::string_view subresource) {
  static const Type* const anything = new Type();
  if (object == nullptr) return cel::Value::Null();
  if (api::IsCustom(*object)) {
    return cel::FromJson(*arena_.Make<JsonValue>(DocumentOf(*object)), *anything, &arena_);
  }
  const GroupVersionKind kind = KindOf(resource, subresource);
  const absl::string_view api_version = arena_.Copy(
      kind.group.empty() ? std::string(kind.version) : absl::StrCat(kind.group, "/", kind.version));
  return cel::FromMessage(*object, kind.kind, api_version, &arena_);
}

cel::Value RequestValues::RequestValue(const AdmissionRequest& request,
                                       const api::ResourceInfo& resource) {
  static const Type* const anything = new Type();
  return cel::FromJson(*arena_.Make<JsonValue>(RequestJson(request, resource)), *anything, &arena_);
}

void RequestValues::SetParams(const api::Object* params) {
  values_[kParams] = params == nullptr ? cel::Value::Null()
                                       : ObjectValue(&params->message(), params->resource(), "");
}

void RequestValues::SetVariables(const std::vector<NamedExpression>& variables) {
  variables_ = std::make_unique<Variables>(variables, this);
  values_[kVariables] = cel::Value::Of(variables_.get());
}

absl::StatusOr<cel::Value> RequestValues::Evaluate(const Expression& expression, int64_t* budget) {
  if (expression.program == nullptr) {
    return absl::InvalidArgumentError(absl::StrCat("compilation error: ", expression.error));
  }
  auto result = expression.program->Evaluate(values_, &arena_, budget);
  if (variables_ != nullptr) *budget -= variables_->TakeCost();
  if (*budget < 0) {
    return absl::ResourceExhaustedError(
        "validation failed due to running out of cost budget, no further validation rules will be "
        "run");
  }
  if (result.ok()) return result;
  return absl::InvalidArgumentError(absl::StrCat(
      "expression '", expression.source, "' resulted in error: ", result.status().message()));
}

}  // namespace skiff::apiserver
