#include "cel/checker.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cel/functions.h"
#include "cel/patch_types.h"
#include "cel/unify.h"

namespace skiff::cel {
namespace {

// The types that have names in expressions, as values.
const Type* FindTypeName(absl::string_view name) {
  static const auto* const types = new absl::flat_hash_map<std::string, Type>{
      {"bool", Type(Kind::kBool)},
      {"bytes", Type(Kind::kBytes)},
      {"double", Type(Kind::kDouble)},
      {"google.protobuf.Duration", Type(Kind::kDuration)},
      {"google.protobuf.Timestamp", Type(Kind::kTimestamp)},
      {"int", Type(Kind::kInt)},
      {"list", Type(Kind::kList)},
      {"map", Type(Kind::kMap)},
      {"null_type", Type(Kind::kNull)},
      {"optional_type", Type(Kind::kOptional)},
      {"string", Type(Kind::kString)},
      {"type", Type(Kind::kType)},
      {"uint", Type(Kind::kUint)},
      {"net.CIDR", Type::Opaque("net.CIDR")},
      {"net.IP", Type::Opaque("net.IP")},
  };
  const auto it = types->find(name);
  return it == types->end() ? nullptr : &it->second;
}

// "a.b.c", if that is all that the expression is.
std::string QualifiedName(const Expr& expr) {
  if (expr.kind == Expr::Kind::kName) return expr.name;
  if (expr.kind != Expr::Kind::kSelect || expr.optional) return "";
  const std::string before = QualifiedName(*expr.args[0]);
  return before.empty() ? "" : absl::StrCat(before, ".", expr.name);
}

class Checker {
 public:
  Checker(const std::vector<Variable>& variables, Issues* issues, bool patch_types)
      : issues_(*issues), patch_types_(patch_types) {
    out_.used.resize(variables.size());
    for (const Variable& variable : variables) Declare(variable.name, variable.type);
  }

  Checked Run(Expr* expression) {
    Visit(expression);
    Settle(expression);
    if (types_.gave_up()) issues_.Add("the types of the expression are too large");
    return std::move(out_);
  }

 private:
  using ExprKind = Expr::Kind;

  void Declare(const std::string& name, const Type& type) {
    scope_.push_back({name, type});
    out_.slots = std::max(out_.slots, static_cast<int>(scope_.size()));
  }

  void Undeclared(const Expr& expr, absl::string_view name) {
    issues_.Add(expr.position,
                absl::StrCat("undeclared reference to '", name, "' (in container '')"));
  }
  void Mismatch(const Expr& at, const Type& wanted, const Type& found) {
    issues_.Add(at.position,
                absl::StrCat("expected type '", Text(wanted), "' but found '", Text(found), "'"));
  }
  void NoOverload(const Expr& at, absl::string_view name, bool member,
                  absl::Span<const Type> args) {
    std::vector<std::string> texts;
    for (const Type& arg : args) texts.push_back(Text(arg));
    std::string receiver;
    if (member) {
      receiver = absl::StrCat(texts[0], ".");
      texts.erase(texts.begin());
    }
    issues_.Add(at.position,
                absl::StrCat("found no matching overload for '", name, "' applied to '", receiver,
                             "(", absl::StrJoin(texts, ", "), ")'"));
  }
  std::string Text(const Type& type) const {
    return types_.Resolve(type, /*final=*/true).ToString();
  }

  Type Visit(Expr* expr) {
    types_.AllowSteps();
    expr->type = TypeOfExpr(expr);
    return expr->type;
  }

  Type TypeOfExpr(Expr* expr) {
    switch (expr->kind) {
      case ExprKind::kConstant:
        return TypeOf(expr->constant);
      case ExprKind::kName:
        if (ResolveName(expr, expr->name)) return expr->type;
        Undeclared(*expr, expr->name);
        return Type(Kind::kError);
      case ExprKind::kSelect:
        if (const std::string name = QualifiedName(*expr);
            !name.empty() && ResolveName(expr, name)) {
          return expr->type;
        }
        return MemberType(expr);
      case ExprKind::kHas:
        MemberType(expr);
        return Type(Kind::kBool);
      case ExprKind::kCall:
        return CallType(expr);
      case ExprKind::kAnd:
      case ExprKind::kOr:
        for (const ExprPtr& term : expr->args) WantBool(*term, Visit(term.get()));
        return Type(Kind::kBool);
      case ExprKind::kConditional: {
        std::vector<Type> args;
        for (const ExprPtr& arg : expr->args) args.push_back(Visit(arg.get()));
        return Choose(expr, "_?_:_", /*member=*/false, args);
      }
      case ExprKind::kList:
        return ListType(expr);
      case ExprKind::kMap:
        return MapType(expr);
      case ExprKind::kObject:
        return ObjectType(expr);
      case ExprKind::kFold:
        return FoldType(expr);
      case ExprKind::kIndex:
      case ExprKind::kOrElse:
        break;  // They come later.
    }
    return Type(Kind::kError);
  }

  // A variable, or the name of a type. False: neither.
  bool ResolveName(Expr* expr, const std::string& name) {
    for (size_t i = scope_.size(); i > 0; --i) {
      if (scope_[i - 1].name != name) continue;
      expr->kind = ExprKind::kName;
      expr->args.clear();
      expr->slot = static_cast<int>(i - 1);
      expr->type = scope_[i - 1].type;
      if (i <= out_.used.size()) out_.used[i - 1] = true;
      return true;
    }
    const Type* const type = FindTypeName(name);
    if (type == nullptr) return false;
    expr->kind = ExprKind::kConstant;
    expr->args.clear();
    expr->constant = Value::Of(type);
    expr->type = Type::TypeOf(*type);
    return true;
  }

  Type MemberType(Expr* expr) {
    const Type operand = types_.Resolve(Visit(expr->args[0].get()), /*final=*/false);
    const bool optional = operand.kind() == Kind::kOptional;
    const Type& target = optional ? operand.parameters()[0] : operand;
    Type found;
    switch (target.kind()) {
      case Kind::kMap:
        found = target.parameters()[1];
        break;
      case Kind::kObject:
        if (const Field* field = target.fields()->Find(expr->name); field != nullptr) {
          found = field->type;
        } else {
          issues_.Add(expr->position, absl::StrCat("undefined field '", expr->name, "'"));
          found = Type(Kind::kError);
        }
        break;
      case Kind::kParam:
        types_.Fits(Type(), target);
        break;
      case Kind::kDyn:
      case Kind::kError:
        break;
      default:
        issues_.Add(expr->position,
                    absl::StrCat("type '", Text(target), "' does not support field selection"));
    }
    return types_.Resolve(optional || expr->optional ? Type::Optional(found) : found, false);
  }

  Type CallType(Expr* call) {
    if (call->member) {
      // `sets.contains(…)` is no member of anything.
      const std::string before = QualifiedName(*call->args[0]);
      const std::string full = absl::StrCat(before, ".", call->name);
      const bool declared = patch_types_ || full != kEscapeKeyFunction;
      if (!before.empty() && declared && !FindFunction(full).empty()) {
        call->name = full;
        call->member = false;
        call->args.erase(call->args.begin());
      }
    }
    std::vector<Type> args;
    for (const ExprPtr& arg : call->args) args.push_back(Visit(arg.get()));
    if (FindFunction(call->name).empty()) {
      Undeclared(*call, call->name);
      return Type(Kind::kError);
    }
    return Choose(call, call->name, call->member, args);
  }

  // Keeps the functions of that name that take such arguments; what they give.
  Type Choose(Expr* call, const std::string& name, bool member, absl::Span<const Type> args) {
    Type result(Kind::kError);
    for (const Overload& overload : FindFunction(name)) {
      if (overload.member != member || overload.parameters.size() != args.size()) continue;
      absl::flat_hash_map<std::string, Type> letters;
      std::vector<Type> wanted;
      for (const Type& parameter : overload.parameters) {
        wanted.push_back(types_.WithUnknowns(parameter, &letters));
      }
      if (!types_.Fits(args, wanted)) continue;
      const Type gives = types_.Resolve(types_.WithUnknowns(overload.result, &letters), false);
      if (call->overloads.empty()) {
        result = gives;
      } else if (result != gives) {
        result = Type();
      }
      call->overloads.push_back(&overload);
    }
    if (call->overloads.empty()) NoOverload(*call, name, member, args);
    return result;
  }

  void WantBool(const Expr& at, const Type& type) {
    if (!types_.Fits(type, Type(Kind::kBool))) Mismatch(at, Type(Kind::kBool), type);
  }

  // The type of several things that stand beside each other.
  Type Join(const Type* before, const Type& now) {
    if (before == nullptr) return now;
    return types_.Fits(*before, now) ? WiderOf(*before, now) : Type();
  }
  // Of an item that stands behind a `?`, what it may hold.
  Type Held(const Expr& item, const Type& type) {
    if (type.kind() == Kind::kOptional) return type.parameters()[0];
    if (type.kind() != Kind::kDyn) Mismatch(item, Type::Optional(type), type);
    return type;
  }

  Type ListType(Expr* list) {
    Type item;
    for (size_t i = 0; i < list->args.size(); ++i) {
      Type type = Visit(list->args[i].get());
      if (list->optional_items[i]) type = Held(*list->args[i], type);
      item = Join(i == 0 ? nullptr : &item, type);
    }
    return Type::List(list->args.empty() ? types_.Unknown() : item);
  }

  Type MapType(Expr* map) {
    Type key, value;
    for (size_t i = 0; i < map->args.size(); i += 2) {
      key = Join(i == 0 ? nullptr : &key, Visit(map->args[i].get()));
      Type type = Visit(map->args[i + 1].get());
      if (map->optional_items[i / 2]) type = Held(*map->args[i + 1], type);
      value = Join(i == 0 ? nullptr : &value, type);
    }
    if (!map->args.empty()) return Type::Map(key, value);
    const Type unknown = types_.Unknown();
    return Type::Map(unknown, types_.Unknown());
  }

  Type ObjectType(Expr* object) {
    const std::optional<Type> type = patch_types_ ? FindPatchType(object->name) : std::nullopt;
    if (!type) {
      Undeclared(*object, object->name);
      return Type(Kind::kError);
    }
    for (size_t i = 0; i < object->args.size(); i += 2) {
      const Expr& name = *object->args[i];
      Type given = Visit(object->args[i + 1].get());
      if (object->optional_items[i / 2]) given = Held(*object->args[i + 1], given);
      const Field* const field = type->fields()->Find(name.constant.text());
      if (field == nullptr) {
        issues_.Add(name.position, absl::StrCat("undefined field '", name.constant.text(), "'"));
      } else if (!types_.Fits(given, field->type)) {
        issues_.Add(name.position,
                    absl::StrCat("expected type of field '", name.constant.text(), "' is '",
                                 Text(field->type), "' but provided type is '", Text(given), "'"));
      }
    }
    return *type;
  }

  // What the variables of a fold are: of a list its items, of a map its keys; where there are two
  // variables, the index or key first.
  std::pair<Type, Type> VariableTypes(const Expr& fold, const Type& range) {
    const bool two = !fold.variables[1].empty();
    switch (range.kind()) {
      case Kind::kList:
        return two ? std::pair(Type(Kind::kInt), range.parameters()[0])
                   : std::pair(range.parameters()[0], Type());
      case Kind::kMap:
        return {range.parameters()[0], range.parameters()[1]};
      case Kind::kParam:
        types_.Fits(Type(), range);
        return {};
      case Kind::kDyn:
      case Kind::kError:
        return {};
      default:
        issues_.Add(fold.args[0]->position,
                    absl::StrCat("expression of type '", Text(range),
                                 "' cannot be range of a comprehension (must be list, map, or "
                                 "dynamic)"));
        return {Type(Kind::kError), Type(Kind::kError)};
    }
  }

  Type FoldType(Expr* fold) {
    const Type range = types_.Resolve(Visit(fold->args[0].get()), /*final=*/false);
    std::pair<Type, Type> variables;
    if (fold->fold == Fold::kOptMap || fold->fold == Fold::kOptFlatMap) {
      if (range.kind() == Kind::kOptional) {
        variables.first = range.parameters()[0];
      } else if (range.kind() != Kind::kDyn && range.kind() != Kind::kError) {
        NoOverload(*fold, "hasValue", /*member=*/true, {range});
      }
    } else {
      variables = VariableTypes(*fold, range);
    }
    const size_t outside = scope_.size();
    fold->slot = static_cast<int>(outside);
    Declare(fold->variables[0], variables.first);
    if (!fold->variables[1].empty()) Declare(fold->variables[1], variables.second);
    if (fold->args[1] != nullptr) WantFilter(*fold, Visit(fold->args[1].get()));
    const Type body = Visit(fold->args[2].get());
    scope_.resize(outside);
    return ResultType(*fold, range, variables.first, body);
  }

  // A filter is the condition of a choice, which is what Kubernetes names where it is no bool.
  void WantFilter(const Expr& fold, const Type& type) {
    if (types_.Fits(type, Type(Kind::kBool))) return;
    const Type list = Type::List(Type());
    NoOverload(fold, "_?_:_", /*member=*/false, {type, list, list});
  }

  Type ResultType(const Expr& fold, const Type& range, const Type& variable, const Type& body) {
    switch (fold.fold) {
      case Fold::kAll:
      case Fold::kExists:
        WantBool(*fold.args[2], body);
        return Type(Kind::kBool);
      case Fold::kExistsOne:
        WantFilter(fold, body);
        return Type(Kind::kBool);
      case Fold::kFilter:
        WantFilter(fold, body);
        return Type::List(variable);
      case Fold::kList:
        return Type::List(body);
      case Fold::kMap:
        return Type::Map(variable, body);
      case Fold::kMapEntry:
        if (!types_.Fits(body, Type::Map(types_.Unknown(), types_.Unknown()))) {
          NoOverload(fold, "cel.@mapInsert", /*member=*/false, {Type::Map(Type(), Type()), body});
        }
        return body;
      case Fold::kSortBy:
        if (!HasOrder(body)) {
          NoOverload(fold, "@sortByAssociatedKeys", /*member=*/true, {range, Type::List(body)});
        }
        return range;
      case Fold::kOptMap:
        return Type::Optional(body);
      case Fold::kOptFlatMap:
        if (!types_.Fits(body, Type::Optional(types_.Unknown()))) {
          NoOverload(fold, "_?_:_", /*member=*/false,
                     {Type(Kind::kBool), body, Type::Optional(Type())});
        }
        return body;
      case Fold::kNone:
        break;
    }
    return Type(Kind::kError);
  }
  bool HasOrder(const Type& type) {
    for (const Kind kind : {Kind::kInt, Kind::kUint, Kind::kDouble, Kind::kBool, Kind::kDuration,
                            Kind::kTimestamp, Kind::kString, Kind::kBytes}) {
      if (types_.Fits(type, Type(kind))) return true;
    }
    return false;
  }

  // Writes down what every type has turned out to be.
  void Settle(Expr* expr) {
    expr->type = types_.Resolve(expr->type, /*final=*/true);
    for (const ExprPtr& arg : expr->args) {
      if (arg != nullptr) Settle(arg.get());
    }
  }

  Issues& issues_;
  const bool patch_types_;
  Unifier types_;
  std::vector<Variable> scope_;  // A variable's place is its slot.
  Checked out_;
};

}  // namespace

Checked Check(const std::vector<Variable>& variables, Expr* expression, Issues* issues,
              bool patch_types) {
  return Checker(variables, issues, patch_types).Run(expression);
}

}  // namespace skiff::cel
