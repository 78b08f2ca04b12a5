#include "cel/parser.h"

#include <cerrno>
#include <cstdlib>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cel/lexer.h"
#include "cel/literals.h"
#include "cel/macros.h"
#include "cel/reserved_words.h"
#include "cel/utf8.h"

namespace skiff::cel {
namespace {

constexpr absl::string_view kExpressionStart =
    "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, "
    "BYTES, IDENTIFIER}";

// Recursive descent; a function a rule of the grammar. After a syntax error that cannot be stepped
// over `failed_` is set, and everything returns at once, with whatever it has.
class Parser {
 public:
  Parser(absl::string_view source, Arena* arena, Issues* issues)
      : arena_(*arena), issues_(*issues), tokens_(Tokenize(source, issues)) {}

  ExprPtr Run() {
    ExprPtr out = Expression();
    if (!failed_ && now().kind != Token::Kind::kEnd) {
      Unexpected(next().kind == Token::Kind::kEnd, "<EOF>");
    }
    return out;
  }

 private:
  using Kind = Expr::Kind;

  const Token& now() const { return tokens_[at_]; }
  const Token& next() const { return tokens_[std::min(at_ + 1, tokens_.size() - 1)]; }
  const Token& Take() {
    const Token& token = tokens_[at_];
    if (at_ + 1 < tokens_.size()) ++at_;
    return token;
  }
  bool TakeIf(absl::string_view symbol) {
    if (failed_ || !now().Is(symbol)) return false;
    Take();
    return true;
  }

  // `extra`: without this token it would be right.
  void Unexpected(bool extra, absl::string_view expected) {
    if (failed_) return;
    issues_.Add(now().position, absl::StrCat("Syntax error: ", extra ? "extraneous" : "mismatched",
                                             " input '", now().text, "' expecting ", expected));
    if (extra) {
      Take();
    } else {
      failed_ = true;
    }
  }
  void Expect(absl::string_view symbol) {
    if (failed_ || TakeIf(symbol)) return;
    const std::string quoted = absl::StrCat("'", symbol, "'");
    if (next().Is(symbol)) {
      Unexpected(/*extra=*/true, quoted);
      Take();
    } else if (now().kind == Token::Kind::kEnd && symbol != ":") {
      issues_.Add(now().position, absl::StrCat("Syntax error: missing ", quoted, " at '<EOF>'"));
    } else {
      Unexpected(/*extra=*/false, quoted);
    }
  }
  static bool StartsExpression(const Token& token) {
    if (token.kind != Token::Kind::kSymbol) return token.kind != Token::Kind::kEnd;
    for (const absl::string_view start : {"[", "{", "(", ".", "-", "!", "true", "false", "null"}) {
      if (token.text == start) return true;
    }
    return false;
  }

  ExprPtr Make(Kind kind, const Token& token, std::vector<ExprPtr> args = {}) {
    auto out = std::make_unique<Expr>();
    out->kind = kind;
    out->position = static_cast<uint32_t>(token.position);
    for (const ExprPtr& arg : args) out->height = std::max(out->height, arg->height + 1);
    if (out->height > kHighestTree && !failed_) {
      issues_.Add("max recursion depth exceeded");
      failed_ = true;
    }
    out->args = std::move(args);
    return out;
  }
  template <typename... Args>
  ExprPtr Call(absl::string_view name, const Token& token, Args... args) {
    std::vector<ExprPtr> list;
    (list.push_back(std::move(args)), ...);
    ExprPtr out = Make(Kind::kCall, token, std::move(list));
    out->name = std::string(name);
    return out;
  }
  ExprPtr Constant(const Token& token, Value value) {
    ExprPtr out = Make(Kind::kConstant, token);
    out->constant = value;
    return out;
  }

  ExprPtr Expression() {
    if (depth_ == kHighestTree && !failed_) {
      issues_.Add(absl::StrCat("expression recursion limit exceeded: ", kHighestTree));
      failed_ = true;
    }
    if (failed_) return Make(Kind::kConstant, now());
    ++depth_;
    ExprPtr out = Logical("||");
    const Token& question = now();
    if (TakeIf("?")) {
      ExprPtr yes = Logical("||");
      Expect(":");
      std::vector<ExprPtr> args;
      args.push_back(std::move(out));
      args.push_back(std::move(yes));
      args.push_back(Expression());
      out = Make(Kind::kConditional, question, std::move(args));
    }
    --depth_;
    return out;
  }

  // A chain of || or && is one node, however long.
  ExprPtr Logical(absl::string_view symbol) {
    const bool any = symbol == "||";
    std::vector<ExprPtr> terms;
    terms.push_back(any ? Logical("&&") : Relation());
    const Token& first = now();
    while (TakeIf(symbol)) terms.push_back(any ? Logical("&&") : Relation());
    if (terms.size() == 1) return std::move(terms[0]);
    return Make(any ? Kind::kOr : Kind::kAnd, first, std::move(terms));
  }

  ExprPtr Relation() {
    return Binary({"<", "<=", ">=", ">", "==", "!=", "in"}, [this] {
      return Binary({"+", "-"}, [this] {
        return Binary({"*", "/", "%"}, [this] { return Unary(); });
      });
    });
  }
  template <typename Operand>
  ExprPtr Binary(std::initializer_list<absl::string_view> symbols, Operand operand) {
    ExprPtr out = operand();
    while (!failed_) {
      const Token& symbol = now();
      const bool found = std::any_of(symbols.begin(), symbols.end(),
                                     [&](absl::string_view text) { return symbol.Is(text); });
      if (!found) break;
      Take();
      const std::string name = symbol.text == "in" ? "@in" : absl::StrCat("_", symbol.text, "_");
      ExprPtr right = operand();
      out = Call(name, symbol, std::move(out), std::move(right));
    }
    return out;
  }

  ExprPtr Unary() {
    const Token& first = now();
    if (!first.Is("!") && !first.Is("-")) return Member();
    bool odd = false;
    while (now().Is(first.text) && !NegativeNumber()) {
      Take();
      odd = !odd;
    }
    ExprPtr operand = Member();
    if (!odd) return operand;
    return Call(first.text == "!" ? "!_" : "-_", first, std::move(operand));
  }
  bool NegativeNumber() const {
    return now().Is("-") &&
           (next().kind == Token::Kind::kInt || next().kind == Token::Kind::kFloat);
  }

  ExprPtr Member() {
    ExprPtr out = Primary();
    while (!failed_) {
      const Token& symbol = now();
      if (TakeIf(".")) {
        out = Selection(symbol, std::move(out));
      } else if (TakeIf("[")) {
        const bool optional = TakeIf("?");
        ExprPtr index = Expression();
        Expect("]");
        out = Call(optional ? "_[?_]" : "_[_]", symbol, std::move(out), std::move(index));
      } else {
        break;
      }
    }
    return out;
  }

  ExprPtr Selection(const Token& dot, ExprPtr operand) {
    const bool optional = TakeIf("?");
    if (now().kind != Token::Kind::kName) {
      Unexpected(/*extra=*/false, "IDENTIFIER");
      return operand;
    }
    const std::string name(Take().text);
    if (now().Is("(") && !optional) {
      const Token& open = Take();
      std::vector<ExprPtr> args = Arguments(")");
      args.insert(args.begin(), std::move(operand));
      ExprPtr call = Make(Kind::kCall, open, std::move(args));
      call->name = name;
      call->member = true;
      ExpandMacro(call.get(), &issues_);
      return call;
    }
    std::vector<ExprPtr> args;
    args.push_back(std::move(operand));
    ExprPtr select = Make(Kind::kSelect, dot, std::move(args));
    select->name = name;
    select->optional = optional;
    return select;
  }

  // Up to and with the closing bracket.
  std::vector<ExprPtr> Arguments(absl::string_view close) {
    std::vector<ExprPtr> out;
    if (TakeIf(close)) return out;
    do {
      out.push_back(Expression());
    } while (TakeIf(","));
    Expect(close);
    return out;
  }

  ExprPtr Primary() {
    if (!StartsExpression(now())) {
      Unexpected(StartsExpression(next()), kExpressionStart);
      if (failed_) return Make(Kind::kConstant, now());
    }
    const Token& token = Take();
    switch (token.kind) {
      case Token::Kind::kName:
        return Name(token, token);
      case Token::Kind::kSymbol:
        break;
      default:
        return Literal(token, /*negative=*/false);
    }
    if (token.text == "(") {
      ExprPtr out = Expression();
      Expect(")");
      return out;
    }
    if (token.text == "." && now().kind == Token::Kind::kName) return Name(token, Take());
    if (token.text == "[") return List(token);
    if (token.text == "{") return Map(token);
    if (token.text == "true" || token.text == "false") {
      return Constant(token, Value::Bool(token.text == "true"));
    }
    if (token.text == "null") return Constant(token, Value::Null());
    if (token.text == "-" && now().kind != Token::Kind::kEnd) return Literal(Take(), true);
    --at_;
    Unexpected(/*extra=*/false, kExpressionStart);
    return Make(Kind::kConstant, token);
  }

  // A variable, a call, or an object: `first` is the name, or the dot before it.
  ExprPtr Name(const Token& first, const Token& name) {
    if (StartsObject()) return Object(name);
    if (IsReservedWord(name.text)) {
      issues_.Add(first.position, absl::StrCat("reserved identifier: ", name.text));
    }
    if (!now().Is("(")) {
      ExprPtr out = Make(Kind::kName, name);
      out->name = std::string(name.text);
      return out;
    }
    const Token& open = Take();
    ExprPtr call = Make(Kind::kCall, open, Arguments(")"));
    call->name = std::string(name.text);
    ExpandMacro(call.get(), &issues_);
    return call;
  }

  // Whether `.name.name {` follows.
  bool StartsObject() const {
    size_t i = at_;
    while (tokens_[i].Is(".") && tokens_[i + 1].kind == Token::Kind::kName) i += 2;
    return tokens_[i].Is("{");
  }
  ExprPtr Object(const Token& name) {
    std::string full(name.text);
    while (TakeIf(".")) absl::StrAppend(&full, ".", Take().text);
    const Token& open = Take();
    std::vector<ExprPtr> values;
    std::vector<bool> optional;
    while (!failed_ && !now().Is("}")) {
      optional.push_back(TakeIf("?"));
      if (now().kind != Token::Kind::kName) {
        Unexpected(next().kind == Token::Kind::kName,
                   "{'}', ',', '?', IDENTIFIER, ESC_IDENTIFIER}");
      }
      const Token& field = Take();
      values.push_back(Constant(field, MakeString(&arena_, field.text)));
      Expect(":");
      values.push_back(Expression());
      if (!TakeIf(",")) break;
    }
    Expect("}");
    ExprPtr out = Make(Kind::kObject, open, std::move(values));
    out->name = full;
    out->optional_items = std::move(optional);
    return out;
  }

  ExprPtr List(const Token& open) {
    std::vector<ExprPtr> items;
    std::vector<bool> optional;
    while (!failed_ && !now().Is("]")) {
      optional.push_back(TakeIf("?"));
      items.push_back(Expression());
      if (!TakeIf(",")) break;
    }
    Expect("]");
    ExprPtr out = Make(Kind::kList, open, std::move(items));
    out->optional_items = std::move(optional);
    return out;
  }

  ExprPtr Map(const Token& open) {
    std::vector<ExprPtr> entries;
    std::vector<bool> optional;
    while (!failed_ && !now().Is("}")) {
      optional.push_back(TakeIf("?"));
      entries.push_back(Expression());
      Expect(":");
      entries.push_back(Expression());
      if (!TakeIf(",")) break;
    }
    Expect("}");
    ExprPtr out = Make(Kind::kMap, open, std::move(entries));
    out->optional_items = std::move(optional);
    return out;
  }

  ExprPtr Literal(const Token& token, bool negative) {
    const absl::StatusOr<Value> value = ReadLiteral(token, negative, &arena_);
    if (value.ok()) return Constant(token, *value);
    issues_.Add(token.position - (negative ? 1 : 0), std::string(value.status().message()));
    return Constant(token, Value::Null());
  }

  Arena& arena_;
  Issues& issues_;
  const std::vector<Token> tokens_;
  size_t at_ = 0;
  int depth_ = 0;
  bool failed_ = false;
};

}  // namespace

ExprPtr Parse(absl::string_view source, Arena* arena, Issues* issues) {
  if (const size_t size = CountCharacters(source); size > kLongestSource) {
    issues->Add(absl::StrCat("expression code point size exceeds limit: size: ", size, ", limit ",
                             kLongestSource));
    return nullptr;
  }
  ExprPtr out = Parser(source, arena, issues).Run();
  return issues->empty() ? std::move(out) : nullptr;
}

}  // namespace skiff::cel
