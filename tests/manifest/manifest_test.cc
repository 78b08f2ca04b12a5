// Manifests as kubectl reads them. The expected values are what
// `kubectl label --local -f FILE a=b -o json` prints.
#include "api/manifest.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_join.h"
#include "api/codec.h"

namespace skiff::api {
namespace {

using Table = std::initializer_list<std::pair<std::string, std::string>>;

std::string Joined(const absl::StatusOr<std::vector<std::string>>& texts) {
  return texts.ok() ? absl::StrJoin(*texts, " ") : std::string(texts.status().message());
}

void CheckObjects(Table table) {
  for (const auto& [text, json] : table) {
    INFO(text);
    CHECK(Joined(ManifestObjects(text)) == json);
  }
}

std::string Utf16(std::u16string_view text, bool big_endian) {
  std::string out;
  for (const char16_t unit : text) {
    out.push_back(static_cast<char>(big_endian ? unit >> 8 : unit & 0xFF));
    out.push_back(static_cast<char>(big_endian ? unit & 0xFF : unit >> 8));
  }
  return out;
}

TEST_CASE("AnchorsAndMergesFollowGoYaml") {
  CheckObjects({
      {"<<: [{a: 1}, {a: 2, b: 2}]", R"({"a":1,"b":2})"},
      {"{<<: {a: 1}, <<: {a: 2}}", R"({"a":2})"},
      {"{<<: {a: 1}, a: 2}", R"({"a":2})"},
      {"{a: 1, <<: {a: 2}}", R"({"a":2})"},
      {"a: &l {x: 1}\nb: {<<: [*l, {<<: {z: 3}}]}", R"({"a":{"x":1},"b":{"z":3,"x":1}})"},
      {"{!!merge '<<': {a: 1}, '<<': 2}", R"({"a":1,"<<":2})"},
      {"[&a 1, *a, &a 2, *a]", "[1,1,2,2]"},
      {"a: &k b\n*k : 1", R"({"a":"b","b":1})"},
  });
  std::string stream;
  for (int i = 0; i < 1500; ++i) stream += "---\na: &a 1\n";
  CHECK(ManifestObjects(stream).value().size() == 1500);
}

TEST_CASE("TagsNumbersAndKeysFollowGoYaml") {
  CheckObjects({
      {"[!!str 1, !!str true, !!str , ! 12, !own 12]", R"(["1","true","","12","12"])"},
      {"[!!int '12', !!float 1, !!bool 'yes', !!null '']", "[12,1,true,null]"},
      {"[!!binary aGk=, !!timestamp 2001-01-01]", R"(["hi","2001-01-01"])"},
      {"[0X1F, 0O7, 0B1, 0_8, 1_0.5, +.5, -0.0]", "[31,7,1,8,10.5,0.5,0]"},
      {"[1e6, +1e20, 1e21, .00001]", "[1000000,100000000000000000000,1e+21,0.00001]"},
      {"[0x, 0x0x1, ._5, +-1, 1:30, =, <<]", R"(["0x","0x0x1","._5","+-1","1:30","=","<<"])"},
      {"{y: a, off: b, 010: c, 1.10: d, 1e7: e, 'y': f}",
       R"({"true":"a","false":"b","8":"c","1.1":"d","1e+07":"e","y":"f"})"},
  });
}

TEST_CASE("SyntaxThatOnlyGoYamlTakes") {
  CheckObjects({
      {R"(a: ["it\'s", 'b\', "c\\'", d\'e])", R"({"a":["it's","b\\","c\\'","d\\'e"]})"},
      {"a: [host:, 'x:,', b:]", R"({"a":["host:","x:,","b:"]})"},
      {"a: 1\n---# next\nb: 2", R"({"a":1} {"b":2})"},
  });
}

TEST_CASE("ManifestsAndRequestBodiesDifferAsInKubernetes") {
  CheckObjects({{"a: |\n  x", R"({"a":"x\n"})"},
                {R"({"a":[80.0,8e1,0.10,1e999]})", R"({"a":[80,80,0.1,1e999]})"},
                {"a: 1\na: 2", R"({"a":2})"},
                {R"({"a":1,"a":2})", R"({"a":2})"}});
  CHECK(Joined(YamlToJson("a: |\n  x")) == R"({"a":"x"})");
  CHECK(Joined(YamlToJson("a: 1\na: 2")) == R"({"a":1,"a":2})");
  CHECK(Joined(YamlToJson("{<<: {a: 1}, a: 2}")) == R"({"a":2})");
}

TEST_CASE("EncodingsAndStreams") {
  const std::string bom = "\xEF\xBB\xBF";
  const std::string both = R"({"a":1} {"b":2})";
  CheckObjects({
      {bom + R"({"a":"\ud83d\ude00"})", R"({"a":"😀"})"},
      {bom + "a: 1\r\n---\r\n" + bom + "b: 2\r\n", both},
      {bom + "---\na: 1\n" + bom + "---\nb: 2\n", both},
      {Utf16(u"\uFEFFa: é😀\r\n---\r\nb: 2", false), R"({"a":"é😀"} {"b":2})"},
      {Utf16(u"\uFEFF{\"a\":\t1}{\"b\":2}", true), both},
      {"{\"a\":1}\n{\n\t\"b\": 2\n}\n", both},
      {bom + "{\"a\":1}\n" + bom + "{\"b\":2}", both},
      {"{\"a\":1}\n---\n{\"b\":2}\n---\n", both},
      {"{\"a\":1} # one\n---\nb: 2", both},
      {"{\"a\":1}\n---\n{b: 2}", both},
      {R"({"a":"}\""}{"b":2})", R"({"a":"}\""} {"b":2})"},
      {bom, ""},
  });
}

TEST_CASE("ListsOfEveryKindAreFlattened") {
  CheckObjects({
      {"{kind: List, items: [{kind: A}, {kind: List, items: [{kind: B}]}]}",
       R"({"kind":"A"} {"kind":"B"})"},
      {"{kind: BoatList, apiVersion: x/v1, items: [{a: 1}]}",
       R"({"a":1,"kind":"Boat","apiVersion":"x/v1"})"},
      {"{kind: PodList, items: null}", ""},
      {"{kind: AllowList, metadata: {name: a}, items: [1]}",
       R"({"kind":"AllowList","metadata":{"name":"a"},"items":[1]})"},
      {"{kind: PodList, items: [1]}", "PodList: items must be an array of objects"},
  });
}

TEST_CASE("ErrorsNameTheirLine") {
  const Table table = {
      {"a: 1\nb: 2\nc: caf\xE9\nd: 4\n", "line 3, column 7"},
      {"a: 1\nb: \x01\n", "line 2, column 4: control characters"},
      {"{\"a\":\n\"caf\xE9\"}", "line 2"},
      {Utf16(u"\uFEFFa: 1\nb: ", false) + "x", "UTF-16 at line 2"},
      {Utf16(u"a: 1", false), "UTF-16 with a byte order mark"},
      {"{\"a\":1}\n{\"b\":2}\n{\"c\" 3}", "JSON at line 3"},
      {"{\"a\":1} x", "JSON at line 1, column 9"},
      {"{\"a\":1}\n---\nb: [\n", "YAML at line 4"},
      {"a: &a 1\n---\nb: *a", "line 3, column 4: the anchor &a is not defined"},
      {"a: &a [*a]", "contains an alias of itself"},
      {"a: 1\n<<: [1]", "line 2, column 6: `<<` must merge"},
      {"a: !!int x", "line 1, column 4: cannot decode `x` as !!int"},
      {"a: !!binary '*'", "not base64"},
      {"a: 1\n~: 1", "line 2, column 1: a key must not be null"},
  };
  for (const auto& [text, message] : table) {
    CHECK_THAT(Joined(ManifestObjects(text)), Catch::Contains(message));
  }
}

}  // namespace
}  // namespace skiff::api
