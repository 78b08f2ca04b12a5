// An expression as a tree: what the parser makes, the checker types and the planner prepares, and
// the evaluator walks.
//
// Threads: once it is planned, any number may read it.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "cel/type.h"
#include "cel/value.h"

namespace re2 {
class RE2;
}

namespace skiff::cel {

struct Overload;

// What walks over a list or map: the macros of the language and of Kubernetes.
enum class Fold : uint8_t {
  kNone,
  kAll,
  kExists,
  kExistsOne,
  kFilter,
  kList,      // map, transformList
  kMap,       // transformMap
  kMapEntry,  // transformMapEntry
  kSortBy,
  kOptMap,  // An optional as a list of none or one.
  kOptFlatMap,
};

struct Expr {
  enum class Kind : uint8_t {
    kConstant,
    kName,         // A variable, or a type.
    kSelect,       // args[0].name
    kHas,          // has(args[0].name)
    kCall,         // Operators are functions `_+_`, `_[_]`. Of a member, args[0] is the receiver.
    kAnd,          // Two or more.
    kOr,           // Two or more.
    kConditional,  // args[0] ? args[1] : args[2]
    kList,
    kMap,     // Key, value, key, value …
    kObject,  // name{…}: field name as a constant, value, field name, value …
    kFold,    // args: what is walked over, the filter (may be null), the body.
    // What the planner makes of calls that the evaluator has a way of its own with:
    kIndex,   // args[0][args[1]]
    kOrElse,  // args[0].or(args[1]), .orValue
  };

  Kind kind;
  bool member = false;    // Of a call.
  bool optional = false;  // .?name, [?index]
  Fold fold = Fold::kNone;
  uint32_t position = 0;  // In the source: what an error marks.
  int height = 1;         // Of the tree from here.
  std::string name;
  std::vector<std::unique_ptr<Expr>> args;
  std::vector<bool> optional_items;      // Of lists, maps, objects with `?`: by item, by entry.
  std::array<std::string, 2> variables;  // Of a fold; the second may be empty.
  Value constant;

  // From the checker.
  Type type;
  int slot = -1;                           // Of a variable; of a fold, the first of its variables.
  std::vector<const Overload*> overloads;  // Of a call: those that the types allow.

  // From the planner.
  int cost = 0;  // Whatever the values are.
  std::shared_ptr<const re2::RE2> pattern;
};
using ExprPtr = std::unique_ptr<Expr>;

}  // namespace skiff::cel
