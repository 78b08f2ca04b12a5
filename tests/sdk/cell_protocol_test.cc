#include "sdk/sessions/cell_protocol.h"

#include <catch2/catch.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace skiff::sdk {
namespace {

std::string CellRecord(char kind, absl::string_view payload = "") {
  return absl::StrCat("\x01mark", std::string(1, kind), absl::Base64Escape(payload), "\n");
}

TEST_CASE("ACellIsDecodedWhereverItsStreamIsCut") {
  const std::string text("a\x01\x01mar\nb\0", 9);
  const std::string out =
      absl::StrCat("earlier \x01olderE0 0\n", CellRecord('B'), text, CellRecord('V', "4"), "c",
                   CellRecord('V', "2"), CellRecord('F'), CellRecord('P', "torn"), CellRecord('F'),
                   CellRecord('P', "png"), CellRecord('G'), CellRecord('N', "Name"),
                   CellRecord('M', "message"), CellRecord('T', "trace"), "\x01markE3 1\nlater");
  for (size_t step = 1; step <= out.size(); ++step) {
    CellDecoder decoder("mark", 1000);
    std::string seen;
    for (size_t at = 0; at < out.size(); at += step)
      seen += decoder.Feed(false, out.substr(at, step));
    CHECK_FALSE(decoder.has_ended());
    CHECK(decoder.Feed(true, CellRecord('B') + "err" + CellRecord('E')) == "err");
    const CellResult& result = decoder.result();
    REQUIRE(decoder.has_ended());
    CHECK(seen == text + "c");
    CHECK(result.out == seen);
    CHECK(result.value == "42");
    CHECK(result.figures == std::vector<std::string>{"png"});
    CHECK(result.error.value_or(CellError()).traceback == "trace");
    CHECK((result.exit_code == 3 && decoder.was_interrupted() && !result.truncated));
  }
}

TEST_CASE("WhatACellReturnsIsBounded") {
  CellDecoder decoder("mark", 4);
  CHECK(decoder.Feed(false, CellRecord('B') + "123456") == "123456");
  decoder.Feed(false, CellRecord('F') + CellRecord('P', "too long") + CellRecord('G') +
                          CellRecord('V', "value"));
  CHECK(decoder.result().out == "1234");
  CHECK(decoder.result().figures.empty());
  CHECK(decoder.result().value == "valu");
  CHECK(decoder.result().truncated);
  const std::string endless = "\x01markV" + std::string(10'000, 'A');
  CHECK(decoder.Feed(false, endless) == endless);
}

TEST_CASE("ACellsCodeIsOneLine") {
  using Language = SessionOptions::Language;
  CHECK(*EncodeCellRequest(Language::kPython, "m", "1\n") == "\n\nm MQo=\nm\n");
  CHECK(*EncodeCellRequest(Language::kShell, "m", "a'\nb") ==
        "\n\nm 'a'\\'''\"$__skiff_newline\"'b'\nm\n");
  CHECK_FALSE(EncodeCellRequest(Language::kShell, "m", std::string(1, '\0')).ok());
}

}  // namespace
}  // namespace skiff::sdk
