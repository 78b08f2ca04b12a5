#include "cel/evaluator.h"

#include <cmath>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cel/cel.h"
#include "cel/functions.h"
#include "cel/patch_types.h"

namespace skiff::cel {
namespace {

// The place in a list that the value names: whole numbers of any type do. Below 0: none.
int64_t IndexOf(const Value& key) {
  switch (key.kind()) {
    case Kind::kInt:
      return key.integer();
    case Kind::kUint:
      return key.unsigned_integer() > INT64_MAX ? -1 : key.integer();
    case Kind::kDouble:
      return key.real() >= 0 && key.real() < 1e15 && key.real() == std::floor(key.real())
                 ? static_cast<int64_t>(key.real())
                 : -1;
    default:
      return -1;
  }
}

}  // namespace

Evaluator::Evaluator(absl::Span<const Value> variables, int slots, Arena* arena)
    : arena_(*arena), slots_(variables.begin(), variables.end()) {
  slots_.resize(std::max<size_t>(slots, slots_.size()));
}

bool Evaluator::exhausted() const { return cost_ > kCostLimit || arena_.is_tired(); }

Value Evaluator::Run(const Expr& expr) {
  if (expr.kind != Expr::Kind::kCall) Spend(expr.cost);
  arena_.Step();
  if (exhausted()) return TooExpensive();
  if (arena_.is_full()) return OutOfMemory();
  switch (expr.kind) {
    case Expr::Kind::kConstant:
      return expr.constant;
    case Expr::Kind::kName:
      return slots_[expr.slot];
    case Expr::Kind::kSelect:
      return Member(Run(*expr.args[0]), Value::String(expr.name), expr.optional);
    case Expr::Kind::kHas:
      return Has(Run(*expr.args[0]), Value::String(expr.name));
    case Expr::Kind::kIndex: {
      const Value operand = Run(*expr.args[0]);
      if (operand.is_error()) return operand;
      const Value key = Run(*expr.args[1]);
      return key.is_error() ? key : Member(operand, key, expr.optional);
    }
    case Expr::Kind::kCall:
      return Call(expr);
    case Expr::Kind::kAnd:
    case Expr::Kind::kOr:
      return All(expr, /*any=*/expr.kind == Expr::Kind::kOr);
    case Expr::Kind::kConditional: {
      const Value condition = Run(*expr.args[0]);
      if (condition.is_error()) return condition;
      if (condition.kind() != Kind::kBool) return Value::Error("no such overload");
      return Run(*expr.args[condition.boolean() ? 1 : 2]);
    }
    case Expr::Kind::kOrElse:
      return OrElse(expr);
    case Expr::Kind::kList:
      return List(expr);
    case Expr::Kind::kMap:
      return Map(expr);
    case Expr::Kind::kFold:
      return RunFold(expr);
    case Expr::Kind::kObject:
      return MakePatchValue(expr.name, Map(expr), &arena_);
  }
  return Value::Error("no such overload");
}

// `&&`, or with `any` `||`: a term that decides makes up for errors in the others.
Value Evaluator::All(const Expr& expr, bool any) {
  Value error;
  for (const ExprPtr& term : expr.args) {
    const Value value = Run(*term);
    if (value.kind() == Kind::kBool) {
      if (value.boolean() == any) return value;
    } else if (!error.is_error()) {
      error = value.is_error() ? value : Value::Error("no such overload");
    }
  }
  return error.is_error() ? error : Value::Bool(!any);
}

bool Evaluator::Find(const Value& operand, const Value& key, Value* value) {
  if (operand.kind() == Kind::kMap) return operand.map().Find(key, &arena_, value);
  if (operand.kind() != Kind::kList) return false;
  const int64_t index = IndexOf(key);
  if (index < 0 || static_cast<size_t>(index) >= operand.list().size()) return false;
  *value = operand.list().At(static_cast<size_t>(index), &arena_);
  return true;
}

Value Evaluator::Has(const Value& operand, const Value& key) {
  if (operand.is_error()) return operand;
  if (operand.kind() == Kind::kOptional) {
    return operand.optional() == nullptr ? Value::Bool(false) : Has(*operand.optional(), key);
  }
  Value value;
  return Value::Bool(Find(operand, key, &value));
}

Value Evaluator::Member(const Value& operand, const Value& key, bool optional) {
  if (operand.is_error()) return operand;
  if (operand.kind() == Kind::kOptional) {
    return operand.optional() == nullptr ? operand : Member(*operand.optional(), key, true);
  }
  Value value;
  if (Find(operand, key, &value)) {
    return optional && !value.is_error() ? MakeOptional(&arena_, value) : value;
  }
  if (optional) return Value::Optional(nullptr);
  return MakeError(&arena_, absl::StrCat(operand.kind() == Kind::kList ? "index out of bounds: "
                                                                       : "no such key: ",
                                         ToText(key)));
}

Value Evaluator::Call(const Expr& expr) {
  absl::InlinedVector<Value, 4> args;
  for (const ExprPtr& arg : expr.args) {
    args.push_back(Run(*arg));
    const Value& value = args.back();
    if (value.is_error()) return value;
    // Many functions go through a text at no cost, size() for one.
    if (value.kind() == Kind::kString || value.kind() == Kind::kBytes) {
      arena_.StepThrough(value.text());
    }
  }
  for (const Overload* overload : expr.overloads) {
    if (!overload->Takes(args)) continue;
    Spend((overload->cost == nullptr ? 1 : overload->cost(args, &arena_)) + expr.cost);
    if (exhausted()) return TooExpensive();
    return overload->function(args, {&arena_, expr.pattern.get()});
  }
  if (!expr.member && !absl::ascii_isalpha(expr.name[0])) return Value::Error("no such overload");
  return MakeError(&arena_, absl::StrCat("no such overload: ", expr.name, "(",
                                         absl::StrJoin(args, ", ",
                                                       [](std::string* out, const Value& arg) {
                                                         out->append(TypeOf(arg).RuntimeName());
                                                       }),
                                         ")"));
}

Value Evaluator::OrElse(const Expr& expr) {
  const Value value = Run(*expr.args[0]);
  if (value.is_error()) return value;
  if (value.kind() != Kind::kOptional) return Value::Error("no such overload");
  if (value.optional() == nullptr) return Run(*expr.args[1]);
  return expr.name == "or" ? value : *value.optional();
}

Value Evaluator::List(const Expr& expr) {
  std::vector<Value> items;
  for (size_t i = 0; i < expr.args.size(); ++i) {
    const Value item = Run(*expr.args[i]);
    if (item.is_error()) return item;
    if (!expr.optional_items[i]) {
      items.push_back(item);
    } else if (item.kind() != Kind::kOptional) {
      return MakeError(&arena_,
                       absl::StrCat("cannot initialize optional list element from non-optional "
                                    "value ",
                                    ToText(item)));
    } else if (item.optional() != nullptr) {
      items.push_back(*item.optional());
    }
  }
  return MakeList(items, &arena_);
}

Value Evaluator::Map(const Expr& expr) {
  std::vector<Value> keys;
  std::vector<Value> values;
  for (size_t i = 0; i < expr.args.size(); i += 2) {
    const Value key = Run(*expr.args[i]);
    if (key.is_error()) return key;
    if (!IsKey(key)) {
      return MakeError(&arena_, absl::StrCat("unsupported key type: ", TypeOf(key).RuntimeName()));
    }
    Value value = Run(*expr.args[i + 1]);
    if (value.is_error()) return value;
    if (expr.optional_items[i / 2]) {
      if (value.kind() != Kind::kOptional) {
        return MakeError(&arena_, absl::StrCat("cannot initialize optional entry '", ToText(key),
                                               "' from non-optional value ", ToText(value)));
      }
      if (value.optional() == nullptr) continue;
      value = *value.optional();
    }
    keys.push_back(key);
    values.push_back(value);
  }
  return MakeMap(keys, values, &arena_);
}

}  // namespace skiff::cel
