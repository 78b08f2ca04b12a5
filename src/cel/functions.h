// What can be called: every function and operator is a row of a table, which says what it takes,
// what it gives, what it costs and what it does. The checker and the evaluator read the same rows.
//
//   constexpr FunctionRow kRows[] = {
//       {"charAt", "string.(int) -> string", CharAt},
//       {"size", "(list(A)) -> int", Size},
//   };
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/types/span.h"
#include "cel/type.h"
#include "cel/value.h"

namespace re2 {
class RE2;
}

namespace skiff::cel {

struct CallContext {
  Arena* arena;
  const re2::RE2* pattern;  // The second argument compiled, where it is a constant; else null.
};

// No argument is an error. The kinds of the arguments are those of the row.
using Function = Value (*)(absl::Span<const Value> args, const CallContext& call);
// Besides what the arguments cost; asked before the call is made.
using Cost = int64_t (*)(absl::Span<const Value> args, Arena* arena);

struct FunctionRow {
  const char* name;
  // A capital stands for any type, the same one wherever it is named; but C for each of the types
  // that have an order, in turn.
  const char* signature;
  Function function;
  Cost cost = nullptr;  // 1
};

struct Overload {
  std::string name;
  bool member = false;
  std::vector<Type> parameters;  // The receiver of a member is the first.
  Type result;
  Function function = nullptr;
  Cost cost = nullptr;

  bool Takes(absl::Span<const Value> args) const;
};

// All of that name; empty if there is none.
absl::Span<const Overload> FindFunction(absl::string_view name);

// The tables.
absl::Span<const FunctionRow> OperatorRows();
absl::Span<const FunctionRow> ConversionRows();
absl::Span<const FunctionRow> StringRows();
absl::Span<const FunctionRow> RegexRows();
absl::Span<const FunctionRow> ListRows();
absl::Span<const FunctionRow> TimeRows();
absl::Span<const FunctionRow> OptionalRows();
absl::Span<const FunctionRow> UrlRows();
absl::Span<const FunctionRow> AddressRows();
absl::Span<const FunctionRow> QuantityRows();
absl::Span<const FunctionRow> SemverRows();
absl::Span<const FunctionRow> NamedFormatRows();
absl::Span<const FunctionRow> AuthorizerRows();
absl::Span<const FunctionRow> PatchRows();

}  // namespace skiff::cel
