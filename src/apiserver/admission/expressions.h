// Expressions in the Common Expression Language about a request: those of policies, and the match
// conditions of policies.
//
//   ExpressionScope scope;
//   const Expression rule = CompileExpression("object.spec.replicas <= 5", scope, {Kind::kBool});
//   RequestValues values(request, {request.resource, object, request.old});
//   SKIFF_ASSIGN_OR_RETURN(cel::Value verdict, values.Evaluate(rule, &budget));
//
// Threads: compiled expressions any; RequestValues one at a time.
#pragma once

#include <array>
#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/json_value.h"
#include "apiserver/admission/admission.h"
#include "cel/authorizer.h"
#include "cel/cel.h"

namespace skiff::apiserver {

// What an expression may name besides object, oldObject, request and namespaceObject.
struct ExpressionScope {
  bool params = false;
  bool authorizer = true;    // And authorizer.requestResource.
  bool patch_types = false;  // Object{...} and JSONPatch{...}.
  // What `variables` holds: those that come before the expression. Null: there is no such name.
  const std::vector<cel::Field>* variables = nullptr;
  // Of object and oldObject, and of params, where they are known.
  cel::Type object_type;
  cel::Type params_type;
};

struct Expression {
  std::string source;
  std::shared_ptr<const cel::Program> program;  // Null: `error` says why.
  std::string error;
};

// `results`: the kinds of value that it may give; none: any. Errors are in Kubernetes' words.
Expression CompileExpression(absl::string_view source, const ExpressionScope& scope,
                             std::initializer_list<cel::Kind> results);

// An expression whose value others may use, as variables.NAME.
struct NamedExpression {
  std::string name;
  Expression expression;
};

// What a request is about, as those see it who match it in another version.
struct RequestSubject {
  const api::ResourceInfo* resource;
  const google::protobuf::Message* object;  // Null for a delete.
  const google::protobuf::Message* old;     // Null for a create.
};

// The kind of what a request holds: of a scale, Scale.
struct GroupVersionKind {
  absl::string_view group;
  absl::string_view version;
  absl::string_view kind;
};
GroupVersionKind KindOf(const api::ResourceInfo& resource, absl::string_view subresource);

absl::string_view OperationName(AdmissionRequest::Operation operation);  // "CREATE"

// What Kubernetes' admission.k8s.io/v1 AdmissionRequest says, without uid and objects.
api::JsonValue RequestJson(const AdmissionRequest& request, const api::ResourceInfo& seen_as);

// The namespace of what is written; of a namespace, its own name.
const std::string& NamespaceOf(const AdmissionRequest& request);

// Everything given must outlive it, and it what Evaluate returns.
class RequestValues {
 public:
  RequestValues(const AdmissionRequest& request, const RequestSubject& subject);
  RequestValues(const RequestValues&) = delete;
  RequestValues& operator=(const RequestValues&) = delete;
  ~RequestValues();

  // What `params` is from now on; null: null. Values of variables are forgotten.
  void SetParams(const api::Object* params);
  // What `variables` holds; worked out when first asked for.
  void SetVariables(const std::vector<NamedExpression>& variables);

  // What it costs is taken off `budget`. kInvalidArgument in Kubernetes' words; kResourceExhausted:
  // the budget is spent.
  absl::StatusOr<cel::Value> Evaluate(const Expression& expression, int64_t* budget);
  // For reading the lists and maps that Evaluate returns.
  cel::Arena* arena() { return &arena_; }

 private:
  class Checker;
  class Variables;

  cel::Value ObjectValue(const google::protobuf::Message* object, const api::ResourceInfo& resource,
                         absl::string_view subresource);
  cel::Value RequestValue(const AdmissionRequest& request, const api::ResourceInfo& resource);

  cel::Arena arena_;
  const std::unique_ptr<Checker> checker_;
  std::unique_ptr<Variables> variables_;
  std::array<cel::Value, 8> values_;  // In the order of their declarations.
};

}  // namespace skiff::apiserver
