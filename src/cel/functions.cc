#include "cel/functions.h"

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::cel {
namespace {

constexpr const char* kOrdered[] = {"int",      "uint",      "double", "bool",
                                    "duration", "timestamp", "string", "bytes"};

// "string.(int) -> list(A)", read from its start.
class SignatureReader {
 public:
  explicit SignatureReader(absl::string_view text) : text_(text) {}

  void Read(Overload* out) {
    if (!absl::ConsumePrefix(&text_, "(")) {
      out->member = true;
      out->parameters.push_back(ReadType());
      SKIFF_CHECK(absl::ConsumePrefix(&text_, ".("));
    }
    while (!absl::ConsumePrefix(&text_, ")")) {
      out->parameters.push_back(ReadType());
      absl::ConsumePrefix(&text_, ", ");
    }
    SKIFF_CHECK(absl::ConsumePrefix(&text_, " -> "));
    out->result = ReadType();
    SKIFF_CHECK(text_.empty());
  }

 private:
  Type ReadType() {
    size_t size = 0;
    while (size < text_.size() && (absl::ascii_isalnum(text_[size]) || text_[size] == '_' ||
                                   (text_[size] == '.' && text_.substr(size + 1, 1) != "("))) {
      ++size;
    }
    const absl::string_view name = text_.substr(0, size);
    text_.remove_prefix(size);
    std::vector<Type> parameters;
    if (absl::ConsumePrefix(&text_, "(")) {
      do {
        parameters.push_back(ReadType());
      } while (absl::ConsumePrefix(&text_, ", "));
      SKIFF_CHECK(absl::ConsumePrefix(&text_, ")"));
    }
    return Named(name, parameters);
  }

  static Type Named(absl::string_view name, const std::vector<Type>& parameters) {
    if (name == "list") return Type::List(parameters.at(0));
    if (name == "map") return Type::Map(parameters.at(0), parameters.at(1));
    if (name == "optional_type") return Type::Optional(parameters.at(0));
    if (name == "type") return Type::TypeOf(parameters.at(0));
    for (const Kind kind :
         {Kind::kNull, Kind::kBool, Kind::kInt, Kind::kUint, Kind::kDouble, Kind::kString,
          Kind::kBytes, Kind::kDuration, Kind::kTimestamp, Kind::kDyn}) {
      if (Type(kind).ToString() == name) return Type(kind);
    }
    return name.size() == 1 ? Type::Param(name) : Type::Opaque(name);
  }

  absl::string_view text_;
};

using Table = absl::flat_hash_map<std::string, std::vector<Overload>>;

void Add(const FunctionRow& row, absl::string_view signature, Table* table) {
  Overload overload{.name = row.name, .function = row.function, .cost = row.cost};
  SignatureReader(signature).Read(&overload);
  (*table)[row.name].push_back(std::move(overload));
}

// `signature` with `type` for each word that is "C".
std::string WithOrdered(absl::string_view signature, absl::string_view type) {
  std::string out;
  for (size_t i = 0; i < signature.size(); ++i) {
    const bool word = signature[i] == 'C' && (i == 0 || !absl::ascii_isalpha(signature[i - 1])) &&
                      (i + 1 == signature.size() || !absl::ascii_isalpha(signature[i + 1]));
    absl::StrAppend(&out, word ? type : signature.substr(i, 1));
  }
  return out;
}

void AddAll(absl::Span<const FunctionRow> rows, Table* table) {
  for (const FunctionRow& row : rows) {
    if (WithOrdered(row.signature, "") == row.signature) {
      Add(row, row.signature, table);
    } else {
      for (const char* type : kOrdered) Add(row, WithOrdered(row.signature, type), table);
    }
  }
}

Table MakeTable() {
  Table table;
  for (const auto& rows : {OperatorRows(), ConversionRows(), StringRows(), RegexRows(), ListRows(),
                           TimeRows(), OptionalRows(), UrlRows(), AddressRows(), QuantityRows(),
                           SemverRows(), NamedFormatRows(), AuthorizerRows(), PatchRows()}) {
    AddAll(rows, &table);
  }
  return table;
}

}  // namespace

bool Overload::Takes(absl::Span<const Value> args) const {
  if (args.size() != parameters.size()) return false;
  for (size_t i = 0; i < args.size(); ++i) {
    const Kind wanted = parameters[i].kind();
    if (wanted == Kind::kDyn || wanted == Kind::kParam) continue;
    if (wanted != args[i].kind()) return false;
    if (wanted == Kind::kOpaque && args[i].opaque().type().name() != parameters[i].name()) {
      return false;
    }
  }
  return true;
}

absl::Span<const Overload> FindFunction(absl::string_view name) {
  static const Table* const table = new Table(MakeTable());
  const auto it = table->find(name);
  if (it == table->end()) return {};
  return it->second;
}

}  // namespace skiff::cel
