#include "sdk/images/image_definition.h"

#include <catch2/catch.hpp>

namespace skiff::sdk {
namespace {

std::string DefinitionWithStep(const std::string& step) {
  return R"({"registry":"base","steps":[)" + step + "]}";
}

ImageStep ParsedImageStep(const std::string& step) {
  return ParseImageDefinitionText(DefinitionWithStep(step)).value().steps.at(0);
}

TEST_CASE("a wrong image definition is rejected with its cause") {
  const auto step = DefinitionWithStep;
  const struct {
    std::string json;
    const char* error;  // Empty: it is valid.
  } rows[] = {
      {R"({"registry":"base","pullSecrets":["s"]})", ""},
      {R"({"rootfs":"/root.tar"})", ""},
      {"{", "the image definition"},
      {"{}", "either a base image or a root file system"},
      {R"({"registry":"base","rootfs":"/"})", "either a base image or a root file system"},
      {R"({"registry":1})", "\"registry\" has the wrong type"},
      {R"({"from":"base"})", "\"from\""},
      {step(R"({"run":["true"],"secrets":["s"]})"), ""},
      {step(R"({"pipInstall":["a"],"indexUrl":"u"})"), ""},
      {step("{}"), "must have one of"},
      {step(R"({"run":["a"],"workdir":"/"})"), "must have one of"},
      {step(R"({"run":"true"})"), "\"run\" is unknown or has the wrong type"},
      {step(R"({"env":{"A":1}})"), "\"env\" is unknown or has the wrong type"},
      {step(R"({"run":["a"]},{"run":[]})"), "step 2 of the image definition: the command is empty"},
      {step(R"({"run":["a\u0000"]})"), "zero byte"},
      {step(R"({"aptInstall":[]})"), "no package"},
      {step(R"({"pipInstall":["-e"]})"), "begins with a dash"},
      {step(R"({"aptInstall":["a"],"indexUrl":"u"})"), "no index URL"},
      {step(R"({"copy":["a","b"],"secrets":["s"]})"), "takes secrets"},
      {step(R"({"copy":["a"]})"), "a source and a destination"},
      {step(R"({"copy":["a",".wh.b"]})"), "cannot begin with .wh."},
      {step(R"({"copy":["a","/x.wh.b"]})"), ""},
      {step(R"({"env":{"A=B":""}})"), "a name is empty or has"},
      {step(R"({"workdir":""})"), "one directory"},
  };
  for (const auto& row : rows) {
    CAPTURE(row.json);
    const auto parsed = ParseImageDefinitionText(row.json);
    const absl::Status status = parsed.ok() ? CheckImageDefinition(*parsed) : parsed.status();
    CHECK((*row.error == '\0' ? status.ok() : absl::IsInvalidArgument(status)));
    CAPTURE(status.ToString());
    CHECK(status.message().find(row.error) != absl::string_view::npos);
  }
}

TEST_CASE("two steps share a cache entry only if they have the same result") {
  const struct {
    const char* one;
    const char* other;
    bool same;
  } rows[] = {
      {R"({"run":["a","b"]})", R"({"run":["ab"]})", false},
      {R"({"run":["a","b"]})", R"({"run":["a"],"secrets":["b"]})", false},
      {R"({"aptInstall":["a"]})", R"({"pipInstall":["a"]})", false},
      {R"({"pipInstall":["a"]})", R"({"pipInstall":["a"],"indexUrl":"u"})", false},
      {R"({"env":{"A":"1"}})", R"({"env":{"A":"2"}})", false},
      {R"({"env":{"A":"1","B":"2"}})", R"({"env":{"B":"2","A":"1"}})", true},
      {R"({"copy":["a","/x"]})", R"({"copy":["a","/y"]})", false},
      // The builder adds the digest of the source's content.
      {R"({"copy":["a","/x"]})", R"({"copy":["b","/x"]})", true},
  };
  for (const auto& row : rows) {
    CAPTURE(row.one, row.other);
    CHECK((ImageStepIdentity(ParsedImageStep(row.one)) ==
           ImageStepIdentity(ParsedImageStep(row.other))) == row.same);
  }
}

TEST_CASE("a step's description leaves out values that may be secret") {
  const struct {
    const char* step;
    const char* description;
    const char* program;  // Empty: the step needs no pod.
  } rows[] = {
      {R"({"run":["make","all"]})", "run make all", "make"},
      {R"({"aptInstall":["git"]})", "apt_install git", "sh"},
      {R"({"pipInstall":["a"],"indexUrl":"https://u:p@index.test"})", "pip_install a", "python3"},
      {R"({"env":{"KEY":"secret"}})", "env KEY", ""},
      {R"({"copy":["a","/b"]})", "copy a /b", ""},
  };
  for (const auto& row : rows) {
    const ImageStep step = ParsedImageStep(row.step);
    CHECK(DescribeImageStep(step) == row.description);
    const std::vector<std::string> words = CommandOfImageStep(step).words;
    CHECK((words.empty() ? "" : words[0]) == row.program);
  }
}

}  // namespace
}  // namespace skiff::sdk
