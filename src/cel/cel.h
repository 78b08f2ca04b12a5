// The Common Expression Language (google/cel-spec) with the functions that Kubernetes v1.37 adds:
// compiled once against declared variables, then evaluated against values, within a budget.
//
//   SKIFF_ASSIGN_OR_RETURN(std::shared_ptr<const Program> rule,
//                          Program::Compile("self.replicas <= 3", {{"self", spec_type}}));
//   Arena arena;
//   int64_t budget = kCostBudget;
//   const Value self = FromJson(document, spec_type, &arena);
//   SKIFF_ASSIGN_OR_RETURN(Value result, rule->Evaluate({self}, &arena, &budget));
//   if (!result.is_true()) …
//
// Expressions are hostile: length, depth, time and memory are all bounded.
//
// Threads: a Program may be evaluated by many at once, each with an arena of its own.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "api/json_value.h"
#include "cel/type.h"
#include "cel/value.h"
#include "google/protobuf/message.h"

namespace skiff::cel {

// In Kubernetes' units: around a tenth of a microsecond each. Work that has no cost to Kubernetes
// counts where it takes longer than what has: to compare lists of lists of lists, for one.
inline constexpr int64_t kCostLimit = 1'000'000;    // One evaluation.
inline constexpr int64_t kCostBudget = 10'000'000;  // All of a policy's, or a custom resource's.

class Program {
 public:
  // kInvalidArgument: Kubernetes' text of all that is wrong, each with line, column and a mark
  // under the place:
  // `compilation failed: ERROR: <input>:1:5: undefined field 'b'\n | self.b\n | ....^`.
  // `patch_types` declares those of patch_types.h.
  static absl::StatusOr<std::shared_ptr<const Program>> Compile(
      absl::string_view expression, const std::vector<Variable>& variables,
      bool patch_types = false);
  ~Program();

  // What it gives: dyn where that shows only at run time.
  const Type& type() const;
  // Whether it reads the variable of that name at all: `oldSelf`, `authorizer`.
  bool Uses(absl::string_view variable) const;

  // `variables`: in the order in which they were declared; an unset one may be an error. The result
  // lives as long as the arena and the variables. What it cost is taken off `budget`, which may
  // end below 0: then nothing more is to be evaluated with it. kInvalidArgument: it failed, and
  // why ("no such key: b"); kResourceExhausted: it costs more than kCostLimit.
  absl::StatusOr<Value> Evaluate(absl::Span<const Value> variables, Arena* arena,
                                 int64_t* budget) const;

 private:
  struct Rep;
  explicit Program(std::unique_ptr<const Rep> rep);
  const std::unique_ptr<const Rep> rep_;
};

// JSON as a value of that type: text becomes a timestamp, a duration or bytes where the type says
// so (dyn: it stays as it is), members are found by their escaped names. Neither is copied: both
// must outlive the value. What does not fit its type is an error when it is read.
Value FromJson(const api::JsonValue& json, const Type& type, Arena* arena);

// An object of the API as the free JSON that a client sees: a Quantity, a Time is its text; members
// that JSON leaves out are absent. `kind` and `api_version`: at its top; empty: none. The message
// must outlive the value.
Value FromMessage(const google::protobuf::Message& message, absl::string_view kind,
                  absl::string_view api_version, Arena* arena);

// What the schema says of objects of that kind, for finding mistakes before there is an object.
// (Policies that work with whatever comes see times and quantities as text all the same.)
Type TypeOfMessage(const google::protobuf::Descriptor* message);

}  // namespace skiff::cel
