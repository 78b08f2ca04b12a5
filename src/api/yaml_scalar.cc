#include "api/yaml_scalar.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"

namespace skiff::api {
namespace {

bool IsYamlWord(absl::string_view text, std::initializer_list<absl::string_view> words) {
  return std::find(words.begin(), words.end(), text) != words.end();
}

// Go's integer literals: decimal, 0x, 0o, 0b and octal with a leading zero.
std::optional<std::string> YamlInteger(absl::string_view digits) {
  const bool negative = absl::ConsumePrefix(&digits, "-");
  if (!negative) absl::ConsumePrefix(&digits, "+");
  int base = 10;
  if (digits.size() > 1 && digits[0] == '0') {
    const char letter = absl::ascii_tolower(digits[1]);
    base = letter == 'x' ? 16 : letter == 'b' ? 2 : 8;
    if (base != 8 || letter == 'o') digits.remove_prefix(2);
  }
  uint64_t magnitude = 0;
  const char* const end = digits.data() + digits.size();
  const std::from_chars_result read = std::from_chars(digits.data(), end, magnitude, base);
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  if (negative && magnitude > uint64_t{1} << 63) return std::nullopt;
  return absl::StrCat(negative && magnitude != 0 ? "-" : "", magnitude);
}

// The shortest text that reads back as `number`, so that a quantity of 0.1 stays 0.1.
template <typename Float>
std::string ShortestFloatText(Float number, bool with_exponent) {
  char text[64];
  const auto format = with_exponent ? std::chars_format::scientific : std::chars_format::fixed;
  return {text, std::to_chars(std::begin(text), std::end(text), number, format).ptr};
}

std::optional<std::string> YamlFloat(absl::string_view text) {
  double number = 0;
  if (text.find_first_not_of("0123456789+-.eE") != absl::string_view::npos ||
      !absl::SimpleAtod(text, &number) || !std::isfinite(number)) {
    return std::nullopt;
  }
  if (number == 0) return "0";
  // The thresholds of Go's encoding/json. They make 1e6 a valid value for an integer field.
  return ShortestFloatText(number, std::abs(number) < 1e-6 || std::abs(number) >= 1e21);
}

}  // namespace

YamlScalar ResolvePlainScalar(absl::string_view text) {
  using Type = YamlScalar::Type;
  if (IsYamlWord(text, {"", "~", "null", "Null", "NULL"})) return {Type::kNull, "null"};
  if (IsYamlWord(text, {"true", "True", "TRUE", "y", "Y", "yes", "Yes", "YES", "on", "On", "ON"})) {
    return {Type::kBool, "true"};
  }
  if (IsYamlWord(text,
                 {"false", "False", "FALSE", "n", "N", "no", "No", "NO", "off", "Off", "OFF"})) {
    return {Type::kBool, "false"};
  }
  if ((absl::ascii_isdigit(text[0]) || absl::StrContains("+-.", text[0])) &&
      !absl::StartsWith(text, "._")) {
    if (IsYamlWord(text, {".nan", ".NaN", ".NAN"})) return {Type::kNonFinite, ".nan"};
    if (IsYamlWord(text, {"-.inf", "-.Inf", "-.INF"})) return {Type::kNonFinite, "-.inf"};
    if (IsYamlWord(absl::StripPrefix(text, "+"), {".inf", ".Inf", ".INF"})) {
      return {Type::kNonFinite, ".inf"};
    }
    const std::string digits = absl::StrReplaceAll(text, {{"_", ""}});
    if (auto integer = YamlInteger(digits)) return {Type::kInteger, *std::move(integer)};
    if (auto number = YamlFloat(digits)) return {Type::kFloat, *std::move(number)};
  }
  return {Type::kString, std::string(text)};
}

absl::StatusOr<YamlScalar> ResolveTaggedScalar(absl::string_view tag, absl::string_view text) {
  using Type = YamlScalar::Type;
  if (!absl::ConsumePrefix(&tag, "tag:yaml.org,2002:") ||
      !IsYamlWord(tag, {"binary", "null", "bool", "int", "float"})) {
    return YamlScalar{Type::kString, std::string(text)};
  }
  if (tag == "binary") {
    YamlScalar bytes;
    if (absl::Base64Unescape(text, &bytes.text)) return bytes;
    return absl::InvalidArgumentError("the !!binary value is not base64");
  }
  YamlScalar value = ResolvePlainScalar(text);
  const bool fits = tag == "null"   ? value.type == Type::kNull
                    : tag == "bool" ? value.type == Type::kBool
                    : tag == "int"  ? value.type == Type::kInteger
                                    : value.type == Type::kInteger || value.type == Type::kFloat ||
                                         value.type == Type::kNonFinite;
  if (fits) return value;
  return absl::InvalidArgumentError(absl::StrCat("cannot decode `", text, "` as !!", tag));
}

std::string YamlKeyText(const YamlScalar& key) {
  float number = 0;
  if (key.type != YamlScalar::Type::kFloat || !absl::SimpleAtof(key.text, &number)) return key.text;
  // sigs.k8s.io/yaml prints such a key with Go's %g, at the precision of a 32-bit float.
  const float size = std::abs(number);
  return ShortestFloatText(number, size != 0 && (size < 1e-4F || size >= 1e6F));
}

}  // namespace skiff::api
