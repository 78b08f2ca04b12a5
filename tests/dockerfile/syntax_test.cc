// The pure parts of the Dockerfile builder, as tables.
#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "images/dockerfile/config_instructions.h"
#include "images/dockerfile/copy_plan.h"
#include "images/dockerfile/dockerfile_build.h"
#include "images/dockerfile/run_mounts.h"
#include "sdk/images/dockerfile_json.h"

namespace skiff::images {
namespace {

struct TextRow {
  std::string given;
  std::string expected;  // After a "!": a part of the error.
};

void CheckRow(const TextRow& row, const absl::StatusOr<std::string>& result) {
  INFO(row.given);
  const std::string shown = result.ok() ? *result : absl::StrCat("!", result.status().message());
  if (result.ok() || !row.expected.starts_with('!')) {
    CHECK(shown == row.expected);
  } else {
    CHECK_THAT(shown, Catch::Contains(row.expected.substr(1)));
  }
}

absl::StatusOr<std::string> DescribeParsed(const std::string& text) {
  const auto parsed = ParseDockerfile(text, "F");
  if (!parsed.ok()) return parsed.status();
  std::string out;
  for (const Instruction& each : parsed->instructions) {
    absl::StrAppend(&out, each.line, " ", each.keyword);
    for (const auto& [name, value] : each.flags) absl::StrAppend(&out, " <", name, "|", value, ">");
    absl::StrAppend(&out, " ", each.list ? absl::StrJoin(*each.list, "|") : each.arguments);
    for (const HereDocument& document : each.documents) {
      absl::StrAppend(&out, document.expands ? " {" : " '{", document.content, "}");
    }
    out += ";";
  }
  return out;
}

TEST_CASE("a Dockerfile is split into instructions") {
  const TextRow rows[] = {
      {"\n# c\n  from\tx  \n", "3 FROM x;"},
      {"RUN a \\ \n# c\n\n  b\nUSER u", "1 RUN a   b;5 USER u;"},
      {"RUN a \\\\\nUSER u \\", "1 RUN a \\\\;2 USER u;"},
      {"\xef\xbb\xbfRUN a\\\r\nb\r\n", "1 RUN ab;"},
      {"USER a\rUSER b\r", "1 USER a;2 USER b;"},
      {"#  ESCAPE = `\nRUN a\\`\nb", "2 RUN a\\b;"},
      {"# c\n# escape=`\nRUN a`\n", "3 RUN a`;"},
      {"COPY --link --chown='a b' -- --x y", "1 COPY <link|true> <chown|'a b'> --x y;"},
      {"CMD --help", "1 CMD --help;"},
      {R"(RUN ["a", "<<b"])", "1 RUN a|<<b;"},
      {"RUN [ -e x ]", "1 RUN [ -e x ];"},
      {"RUN cat<<A>f <<-'B'\r\n\ta\r\nA\r\n\tb\\\r\n\tB\r\nUSER u",
       "1 RUN cat<<A>f <<-'B' {\ta\n} '{b\\\n};6 USER u;"},
      {"RUN cat << A\n# c\n\nA", "1 RUN cat << A {# c\n\n};"},
      {"RUN a '<<A' \\<<B <<<C $(( 1 << D )) # <<E",
       "1 RUN a '<<A' \\<<B <<<C $(( 1 << D )) # <<E;"},
      {"ONBUILD RUN <<A\nx\nA", "1 ONBUILD RUN <<A {x\n};"},
      {"# caf\xe9\nUSER u", "2 USER u;"},
      {"\nRUN caf\xe9", "!F:2: the line is not UTF-8"},
      {"\nRUN <<A\nx\n A",
       "!F:2: the here-document has no end: remove the spaces around A in line 4"},
      {"RUN <<A\nx", "!add a line with only A"},
      {"USER u\nRUN a\n  b", "!F:3: unknown instruction: \"b\""},
      {"COPY --mode=1 a b", "!COPY has no flag --mode"},
      {"COPY --from a b", "!write --from=VALUE"},
      {"COPY a", "!needs a source and a destination"},
      {"FROM a b", "!FROM IMAGE AS NAME"},
      {"SHELL sh -c", "!JSON array"},
      {"RUN []", "!needs a command"},
      {"WORKDIR", "!needs an argument"},
      {"ONBUILD ONBUILD RUN a", "!not allowed after ONBUILD"},
      {"# escape=x", "!F:1: the escape character"},
      {"# syntax=other/frontend", "!F:1: the syntax other/frontend"},
  };
  for (const TextRow& row : rows) CheckRow(row, DescribeParsed(row.given));
}

TEST_CASE("the stages of a Dockerfile are checked before a build") {
  const TextRow rows[] = {{"ARG a\nFROM b AS Wanted", ""},
                          {"ARG a", "!F has no FROM"},
                          {"\nENV a=1\nFROM b", "!F:2: only ARG"},
                          {"FROM a AS 1st", "!F:1: a stage's name"},
                          {"FROM a AS other", "!no stage named wanted"}};
  for (const TextRow& row : rows) {
    const absl::Status status = CheckDockerfile({.target = "wanted"}, {"F", row.given});
    CheckRow(row, status.ok() ? absl::StatusOr<std::string>("") : status);
  }
}

TEST_CASE("variables, quotes and escapes are expanded") {
  const Expander expander{{{"A", "a.b.c"}, {"E", ""}, {"Q", "'$A'"}}};
  std::string nested;
  for (int i = 0; i < 1000; ++i) nested += "${N:-";
  const TextRow rows[] = {
      {"$A-${A}x$N.$", "a.b.c-a.b.cx.$"},
      {R"('$A' "$A \" \n" \$A \x)", R"($A a.b.c " \n $A x)"},
      {"$Q", "'$A'"},
      {"${E:-d}|${E-d}|${N-d}|${E:+p}|${E+p}|${N+p}", "d||d||p|"},
      {"${N:-'}'${A}}", "}a.b.c"},
      {"${A:-${N:?unused}}", "a.b.c"},
      {"${A#*.}|${A##*.}|${A%.*}|${A%%.*}|${A#x}", "b.c|c|a.b|a|a.b.c"},
      {"${A/./-}|${A//./-}|${A/.*}|${A//\\*/x}", "a-b.c|a-b-c|a|a.b.c"},
      {"${E?}", ""},
      {"${E:?give it}", "!E: give it"},
      {"${A", "!no closing }"},
      {"${A:0:1}", "!unknown operator"},
      {"${}", "!a name must follow"},
      {"'open", "!is not closed"},
      {nested, "!nested too deeply"},
  };
  for (const TextRow& row : rows) CheckRow(row, expander.Word(row.given));
  CHECK(expander.Document("'$A' \"\\$A\" \\n \\\\ a\\\nb").value() == "'a.b.c' \"$A\" \\n \\ ab");
}

TEST_CASE("instructions change an image's configuration") {
  const TextRow rows[] = {
      {"ENV A=1 B=2\nENV A=3 C=$A", R"({"Env":["A=3","B=2","C=1"]})"},
      {"EXPOSE 1-2/UDP 8080:80", R"({"ExposedPorts":{"1/udp":{},"2/udp":{},"80/tcp":{}}})"},
      {"WORKDIR //a/\nWORKDIR ../../b/.", R"({"WorkingDir":"/b"})"},
      {"CMD a\nENTRYPOINT [\"b\"]", R"({"Cmd":["/bin/sh","-c","a"],"Entrypoint":["b"]})"},
      {"SHELL [\"s\"]\nCMD a", R"({"Shell":["s"],"Cmd":["s","a"]})"},
      {"# escape=`\nENV A=c:\\d`$B", R"({"Env":["A=c:\\d$B"]})"},
      {"STOPSIGNAL rtmin+3", R"({"StopSignal":"rtmin+3"})"},
      {"HEALTHCHECK --start-interval=1s CMD a",
       R"({"Healthcheck":{"Test":["CMD-SHELL","a"],"StartInterval":1000000000}})"},
      {"ENV A", "!write A=VALUE"},
      {"ENV A=1 2", "!2 is not NAME=VALUE"},
      {"LABEL =a", "!a name is empty"},
      {"EXPOSE 65536", "!is not a port"},
      {"EXPOSE 80/http", "!is not a port"},
      {"STOPSIGNAL SIGNOPE", "!is not a signal"},
      {"HEALTHCHECK --interval=30 CMD a", "!--interval must be a duration"},
      {"HEALTHCHECK curl x", "!write HEALTHCHECK CMD"},
      {"VOLUME [\"\"]", "!path is empty"},
      {"RUN a", "!RUN is not a valid change command"},
  };
  for (const TextRow& row : rows) {
    api::JsonValue config;
    const absl::Status status = ApplyConfigChanges({row.given}, &config);
    CheckRow(row, status.ok() ? absl::StatusOr<std::string>(config.ToString()) : status);
  }
}

TEST_CASE("--chmod takes octal and symbolic modes") {
  const TextRow rows[] = {
      {"0755", "755"},        {"+x", "751"},           {"u=rwx,go=u-w", "755"},
      {"a+X", "640"},         {"u+xs,o+Xt", "5741"},   {"g=", "600"},
      {"17777", "!17777 is"}, {"u", "!is not a mode"}, {"+z", "!is not a mode"}};
  for (const TextRow& row : rows) {
    const auto mode = ChangeMode(0640, row.given);
    CheckRow(row,
             mode.ok() ? absl::StatusOr<std::string>(absl::StrFormat("%o", *mode)) : mode.status());
  }
}

TEST_CASE("the options of a mount are read") {
  const TextRow rows[] = {{"dst=$T", "bind /t  ro 0"},
                          {"target=/t,readwrite", "bind /t  rw 0"},
                          {"type=cache,target=/t,ro=true", "cache /t  ro 0"},
                          {"type=secret,id=a", "secret /run/secrets/a a rw 0"},
                          {"type=secret,target=/x/b", "secret /x/b b rw 0"},
                          {"type=secret,id=a,env=A", "secret  a rw 0"},
                          {"type=tmpfs,target=/t,size=1.5KiB", "tmpfs /t  rw 1536"},
                          {"type=volume", "!the type is bind"},
                          {"type=cache", "!needs a target"},
                          {"type=secret", "!needs an id"},
                          {"target=/t,size=1", "!has no option size"},
                          {"type=cache,target=/t,sharing=x", "!sharing cannot be x"},
                          {"type=cache,target=/t,from=a", "!not supported"}};
  for (const TextRow& row : rows) {
    const auto mount = ParseRunMount(row.given, {{{"T", "/t"}}});
    CheckRow(row, !mount.ok()
                      ? absl::StatusOr<std::string>(mount.status())
                      : absl::StrCat(mount->type, " ", mount->target, " ", mount->id,
                                     mount->read_only ? " ro " : " rw ", mount->size_bytes));
  }
}

TEST_CASE("the patterns of .dockerignore are Docker's") {
  const struct {
    const char* patterns;
    const char* path;
    bool ignored;
    bool may_keep_below = false;  // Checked if it is true.
  } rows[] = {{"a", "a/b/c", true},
              {"a", "x/a", false},
              {"a", "ab", false},
              {" ./a//b/ \r", "a/b", true},
              {"/a", "a", true},
              {"#a", "#a", false},
              {"*.md", "d/x.md", false},
              {"*/t*", "d/tmp/x", true},
              {"**/*.md", "x.md", true},
              {"**/*.md", "d/e/x.md", true},
              {"**/b", "ab", false},
              {"a/**/c", "a/c", true},
              {"a/**", "a", false},
              {"**.go", "d/x.go", true},
              {"?[b-d][^x]", "écd", true},
              {"\\*", "a", false},
              {".", "a", false},
              {"*\n!a", "a/b", false},
              {"!a\n*", "a", true},
              {"a\n!a/b/c", "a/b/c/d", false},
              {"a\n!a/b/c", "a/b", true, true},
              {"a\n!a/b/c", "a/x", true},
              {"*\n!*/keep", "d", true, true},
              {"*\n!**/keep", "d/e", true, true}};
  for (const auto& row : rows) {
    INFO(row.patterns << " for " << row.path);
    const sdk::IgnorePatterns patterns = sdk::IgnorePatterns::Parse(row.patterns, "I").value();
    CHECK(patterns.Ignores(row.path) == row.ignored);
    if (row.may_keep_below) CHECK(patterns.MayKeepBelow(row.path));
  }
  CHECK_FALSE(sdk::IgnorePatterns::Parse("a\n!a/b/c", "I")->MayKeepBelow("a/x"));
  CHECK(sdk::IgnorePatterns::Parse("a\n[b", "I").status().message() == "I:2: a [ has no closing ]");
}

TEST_CASE("the settings of a Dockerfile survive their JSON form") {
  const Dockerfile settings{.context = "/c",
                            .secrets = {{"s", std::string("\xff\0", 2)}},
                            .tags = {"a:1"},
                            .no_cache = true,
                            .logins = {{"r.example", {"me", "word"}}},
                            .memory_bytes = 7};
  const api::JsonValue json = sdk::EncodeDockerfileJson(settings);
  const Dockerfile read = sdk::ParseDockerfileJson(json).value();
  CHECK(read.secrets == settings.secrets);
  CHECK(read.logins.at("r.example").password == "word");
  CHECK(sdk::EncodeDockerfileJson(read) == json);
  for (const char* wrong : {R"({"file":"a"})", R"({"pull":"yes"})", R"({"secrets":{"s":"*"}})",
                            R"({"logins":{"h":{"user":"a"}}})"}) {
    CHECK_FALSE(sdk::ParseDockerfileJson(api::JsonValue::Parse(wrong).value()).ok());
  }
}

}  // namespace
}  // namespace skiff::images
