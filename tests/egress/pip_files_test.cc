// Which files a pip_install step takes along, and how it rewrites their paths.
#include "sdk/images/pip_files.h"

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "tests/temp_dir.h"

namespace skiff::sdk {
namespace {

class PipProject {
 public:
  PipProject() {
    std::filesystem::create_directory(Path("my wheels"));
    for (const char* name : {"a-1.whl", "my wheels/b-1.whl", "my wheels/notes", "more.txt"}) {
      Write(name, "x");
    }
  }
  std::string Path(const std::string& name) const { return dir_.path() + "/" + name; }
  void Write(const std::string& name, const std::string& text) const {
    std::ofstream(Path(name)) << text;
  }
  absl::StatusOr<std::vector<runtime::ListedFile>> Collect(const std::string& text) const {
    Write("r.txt", absl::StrReplaceAll(text, {{"HERE", dir_.path()}}));
    return CollectPipFiles({Path("r.txt")}, {});
  }

 private:
  TempDir dir_;
};

TEST_CASE("local files are taken along, and other lines are left to pip") {
  const PipProject project;
  using Case = std::tuple<std::string, std::string, std::vector<std::string>>;
  for (const auto& [given, rewritten, taken] : std::vector<Case>{
           {"# -r none\r\n\r\nx==1  # c", "# -r none\n\nx==1\n", {}},
           {"x==1 \\\n  --hash=sha256:0\ny", "x==1   --hash=sha256:0\n\ny\n", {}},
           {"\xef\xbb\xbf-rmore.txt", "\xef\xbb\xbf-r POD/2/more.txt\n", {"2/more.txt"}},
           {std::string("\xff\xfex\0\n\0#\0\xe9\0\x3d\xd8\0\xde", 14),
            "\xef\xbb\xbfx\n#\xc3\xa9\xf0\x9f\x98\x80\n",
            {}},
           {"--constraint=more.txt", "--constraint POD/2/more.txt\n", {"2/more.txt"}},
           {"-r https://a.example/r.txt", "-r https://a.example/r.txt\n", {}},
           {"./a-1.whl[e] ; os_name=='posix'",
            "POD/2/a-1.whl[e] ; os_name=='posix'\n",
            {"2/a-1.whl"}},
           {"a-1.whl --hash=sha256:0", "POD/2/a-1.whl --hash=sha256:0\n", {"2/a-1.whl"}},
           {"b @ file://HERE/my%20wheels/b-1.whl", "b @ file://POD/2/b-1.whl\n", {"2/b-1.whl"}},
           {"b @ https://u@a.example/a-1.whl", "b @ https://u@a.example/a-1.whl\n", {}},
           {"/in/the/image-1.whl", "/in/the/image-1.whl\n", {}},
           {"--no-index -f 'my wheels'", "--no-index -f POD/2\n", {"2/b-1.whl"}},
           {"-i http://u:${P}@a.example:81/simple",
            "-i http://u:${P}@a.example:81/simple --trusted-host a.example:81\n",
            {}},
           {"--index-url=https://a.example", "--index-url=https://a.example\n", {}}}) {
    CAPTURE(given);
    auto files = project.Collect(given).value();
    CHECK(files.back().content == "-r " + std::string(kPipFilesDir) + "/1/r.txt\n");
    files.pop_back();
    CHECK(absl::StrReplaceAll(files.back().content, {{kPipFilesDir, "POD"}}) == rewritten);
    files.pop_back();
    std::vector<std::string> names;
    for (const runtime::ListedFile& file : files) names.push_back(file.name);
    CHECK(names == taken);
  }
}

TEST_CASE("a missing or circular include is an error") {
  const PipProject project;
  const absl::Status missing = project.Collect("x\n-r absent.txt").status();
  CHECK(absl::IsNotFound(missing));
  CHECK(absl::StrContains(missing.message(), "r.txt:2"));
  CHECK(absl::StrContains(missing.message(), "absent.txt"));
  CHECK(absl::StrContains(project.Collect("-r r.txt").status().message(), "includes itself"));
}

TEST_CASE("an include that is not a regular file is an error") {
  const absl::Status device = PipProject().Collect("-r /dev/null").status();
  CHECK(absl::IsInvalidArgument(device));
  CHECK(absl::StrContains(device.message(), "not a regular file"));
}

}  // namespace
}  // namespace skiff::sdk
