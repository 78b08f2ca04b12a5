#include "cel/planner.h"

#include <algorithm>

#include "base/status.h"
#include "cel/costs.h"
#include "cel/evaluator.h"
#include "cel/functions.h"
#include "cel/patterns.h"

namespace skiff::cel {
namespace {

using ExprKind = Expr::Kind;

bool IsConstant(const ExprPtr& expr) { return expr->kind == ExprKind::kConstant; }

// A path to a value: a variable, and members of it. Its costs are a unit a step.
bool IsPath(const Expr& expr) {
  return expr.kind == ExprKind::kName || expr.kind == ExprKind::kSelect ||
         expr.kind == ExprKind::kIndex || expr.kind == ExprKind::kConditional;
}

// Kubernetes does not count the first step of a path that is a branch or an index itself.
void ForgiveFirstStep(Expr* path) {
  while (path->kind == ExprKind::kSelect || path->kind == ExprKind::kIndex) {
    if (!IsPath(*path->args[0])) break;
    path = path->args[0].get();
  }
  if (path->cost > 0) --path->cost;
}

bool IsConversion(const Expr& call) {
  constexpr absl::string_view kNames[] = {"bool", "bytes",  "double",    "duration", "dyn",
                                          "int",  "string", "timestamp", "type",     "uint"};
  return std::find(std::begin(kNames), std::end(kNames), call.name) != std::end(kNames);
}

class Planner {
 public:
  explicit Planner(Arena* arena) : arena_(*arena) {}

  absl::Status Visit(Expr* expr) {
    for (const ExprPtr& arg : expr->args) {
      if (arg != nullptr) SKIFF_RETURN_IF_ERROR(Visit(arg.get()));
    }
    switch (expr->kind) {
      case ExprKind::kName:
        expr->cost = 1;
        return absl::OkStatus();
      case ExprKind::kSelect:
        expr->cost = IsPath(*expr->args[0]) ? 1 : 2;
        return absl::OkStatus();
      case ExprKind::kConditional:
        ForgiveFirstStep(expr->args[1].get());
        ForgiveFirstStep(expr->args[2].get());
        return absl::OkStatus();
      case ExprKind::kList:
      case ExprKind::kMap:
        expr->cost = expr->kind == ExprKind::kList ? kListCost : kMapCost;
        return FoldIfConstant(expr);
      case ExprKind::kObject:
        expr->cost = kObjectCost;
        return absl::OkStatus();
      case ExprKind::kCall:
        return VisitCall(expr);
      default:
        return absl::OkStatus();
    }
  }

 private:
  absl::Status VisitCall(Expr* call) {
    if (call->name == "_[_]" || call->name == "_[?_]") {
      call->kind = ExprKind::kIndex;
      call->optional = call->name == "_[?_]";
      call->cost = IsPath(*call->args[0]) ? 1 : 2;
      if (IsPath(*call->args[1])) ForgiveFirstStep(call->args[1].get());
      return absl::OkStatus();
    }
    if (call->name == "or" || call->name == "orValue") {
      call->kind = ExprKind::kOrElse;
      return absl::OkStatus();
    }
    if (IsConversion(*call)) return FoldIfConstant(call);
    if (call->name == "@in" && IsConstant(call->args[1])) SearchByHash(call);
    const bool matches = call->name == "matches" || call->name == "find" || call->name == "findAll";
    if (matches && IsConstant(call->args[1]) && call->args[1]->constant.kind() == Kind::kString) {
      SKIFF_ASSIGN_OR_RETURN(call->pattern,
                             CompilePattern(call->args[1]->constant.text(), &arena_));
    }
    return absl::OkStatus();
  }

  absl::Status FoldIfConstant(Expr* expr) {
    if (!std::all_of(expr->args.begin(), expr->args.end(), IsConstant)) return absl::OkStatus();
    const Value value = Evaluator({}, 0, &arena_).Run(*expr);
    if (value.is_error()) return absl::InvalidArgumentError(value.text());
    expr->kind = ExprKind::kConstant;
    expr->constant = value;
    expr->args.clear();
    expr->cost = 0;
    return absl::OkStatus();
  }

  // `x in ["a", "b"]`: as the keys of a map, which costs nothing to look into.
  void SearchByHash(Expr* in) {
    Value& list = in->args[1]->constant;
    if (list.kind() != Kind::kList) return;
    std::vector<Value> items;
    for (size_t i = 0; i < list.list().size(); ++i) {
      items.push_back(list.list().At(i, &arena_));
      const Kind kind = items.back().kind();
      if (kind != Kind::kString && kind != Kind::kInt && kind != Kind::kUint &&
          kind != Kind::kBool) {
        return;
      }
    }
    list = MakeMap(items, items, &arena_);
    for (const Overload& overload : FindFunction("@in")) {
      if (overload.parameters[1].kind() == Kind::kMap) in->overloads = {&overload};
    }
    in->cost = -1;  // What a call costs.
  }

  Arena& arena_;
};

}  // namespace

absl::Status Plan(Expr* expression, Arena* arena) { return Planner(arena).Visit(expression); }

}  // namespace skiff::cel
