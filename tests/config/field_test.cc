#include "config/field.h"

#include <catch2/catch.hpp>

#include "config/document.h"

namespace skiff::config {
namespace {

std::string TextOrError(const absl::StatusOr<std::string>& result) {
  return result.ok() ? *result : "error: " + std::string(result.status().message());
}

TEST_CASE("a document follows the rules of its format") {
  struct Row {
    const char* yaml;
    DocumentRules rules;
    const char* result;
  };
  const Row rows[] = {
      {"", {}, "null"},
      {"# nothing", {.count_error = "one", .may_be_empty = false}, "error: one"},
      {"a: 1\n---\nb: 2", {}, "error: it must hold one YAML document"},
      {R"({"a": 10})", {}, R"({"a":10})"},
      {"a: 010", {}, R"(error: line 1: YAML reads 010 as 8; write "010" in quotes)"},
      {"a: 1\nON: x", {}, R"(error: line 2: YAML reads ON as true; write "ON" in quotes)"},
      {"a: 010", {.read_as_written = false}, R"({"a":8})"},
      {"a: 1\na: 2", {}, R"({"a":2})"},
      {"a: 1\na: 2", {.unique_keys = true}, R"(error: line 2: key "a" already set in map)"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.yaml);
    const auto document = ParseDocument(row.yaml, row.rules);
    CHECK((document.ok() ? document->ToString() : TextOrError(document.status())) == row.result);
  }
  CHECK(absl::IsNotFound(ReadDocument("/nonexistent/config.yaml").status()));
}

TEST_CASE("a scalar is read as text, as a string or as a path") {
  constexpr char kNoString[] = "error: a.b must be a string";
  constexpr char kNoLine[] = "error: a.b must be one line of text";
  constexpr char kNoPath[] = "error: a.b must be an absolute path";
  const std::array<const char*, 4> rows[] = {
      {"{}", "/default", "", "/default"},
      {"a: {b: null}", "/default", "", "/default"},
      {"a: {b: x}", "x", "x", kNoPath},
      {"a: {b: 12}", "12", kNoString, kNoPath},
      {"a: {b: true}", kNoString, kNoString, kNoString},
      {"a: {b: [x]}", kNoString, kNoString, kNoString},
      {R"(a: {b: "x\ny"})", kNoLine, "x\ny", kNoLine},
      {"a: {b: /x/../y/./}", "/x/../y/./", "/x/../y/./", "/y"},
  };
  for (const auto& [yaml, text, string, path] : rows) {
    CAPTURE(yaml);
    const api::JsonValue document = ParseDocument(yaml).value();
    const Field field = Field(&document, "").Member("a").Member("b");
    CHECK(TextOrError(field.Text("/default")) == text);
    CHECK(TextOrError(field.String()) == string);
    CHECK(TextOrError(field.Path("/default")) == path);
  }
}

// Reads `items: [{enabled: FLAG}]`.
absl::Status ReadSample(const Field& root) {
  if (absl::Status status = root.CheckKeys({"items", "name"}); !status.ok()) return status;
  const auto items = root.Member("items").Items();
  absl::Status status = items.status();
  for (const Field& item : items.value_or(std::vector<Field>())) {
    status.Update(item.CheckKeys({"enabled"}));
    status.Update(item.Member("enabled").Flag(false).status());
  }
  return status;
}

TEST_CASE("errors name the place in the format's wording") {
  const Wording other = {
      .root = "",
      .separator = ": ",
      .not_list = "expected a list",
      .unknown_key = [](const Field& mapping, const std::string& key, const std::string& known) {
        return mapping.Member(key).Error("not in " + known);
      }};
  const std::array<const char*, 3> rows[] = {
      {"", "", ""},
      {"items: [null, {enabled: true}]", "", ""},
      {"[]", "the document must be a mapping", "must be a mapping"},
      {"item: 1", R"(the document has an unknown field "item"; it takes items, name)",
       "item: not in items, name"},
      {"items: {}", "items must be a list", "items: expected a list"},
      {"items: [{}, 1]", "items[1] must be a mapping", "items[1]: must be a mapping"},
      {"items: [{enabled: 1}]", "items[0].enabled must be true or false",
       "items[0].enabled: must be true or false"},
  };
  for (const auto& [yaml, by_default, by_other] : rows) {
    CAPTURE(yaml);
    const api::JsonValue document = ParseDocument(yaml).value();
    CHECK(std::string(ReadSample(Field(&document, "")).message()) == by_default);
    CHECK(std::string(ReadSample(Field(&document, "", &other)).message()) == by_other);
  }
}

}  // namespace
}  // namespace skiff::config
