// The pure decisions of the manifest directory: the order of objects, and when not to prune.
#include <catch2/catch.hpp>

#include "operations/manifests/directory_scan.h"
#include "operations/manifests/manifest_files.h"

namespace skiff::operations::manifests {
namespace {

TEST_CASE("objects are applied after what they need, and webhooks last") {
  const struct {
    const char* api_version;
    const char* kind;
    int rank;
  } rows[] = {
      {"v1", "Namespace", 0},
      {"apiextensions.k8s.io/v1", "CustomResourceDefinition", 0},
      {"v1", "Secret", 1},
      {"storage.k8s.io/v1", "StorageClass", 1},
      {"example.com/v1", "Namespace", 1},
      {"example.com/v1", "Pod", 1},
      {"v1", "PersistentVolumeClaim", 2},
      {"v1", "Pod", 2},
      {"apps/v1", "Deployment", 2},
      {"batch/v1", "Job", 2},
      {"admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", 3},
  };
  for (const auto& row : rows) {
    CAPTURE(row.api_version, row.kind);
    CHECK(ApplyRank({GroupOfApiVersion(row.api_version), row.kind, "", "a"}) == row.rank);
  }
}

TEST_CASE("a document that has only lost text may be cut off") {
  const struct {
    const char* part;
    const char* whole;
    bool cut_at_line_end;
    bool cut_within_line;
  } rows[] = {
      {R"({"a":1})", R"({"a":1,"b":2})", true, true},
      {R"({"a":null})", R"({"a":{"b":2}})", true, true},
      {R"({"a":1,"c":3})", R"({"a":1,"b":2})", false, false},
      {"[1,2]", "[1,2,3]", true, true},
      {"[2,3]", "[1,2,3]", false, false},
      {"[1,2]", "[1]", false, false},
      {R"(["ngi"])", R"(["nginx"])", false, true},
      {R"(["httpd"])", R"(["nginx"])", false, false},
      {"[80]", "[8080]", false, true},
      {"[false]", "[true]", false, false},
      {R"(["one\n"])", R"(["one\ntwo\n"])", true, true},
      {R"({"spec":"repl"})", R"({"spec":{"replicas":1}})", false, true},
  };
  for (const auto& row : rows) {
    CAPTURE(row.part, row.whole);
    const api::JsonValue part = api::JsonValue::Parse(row.part).value();
    const api::JsonValue whole = api::JsonValue::Parse(row.whole).value();
    CHECK(IsPartOf(part, whole, /*within_line=*/false) == row.cut_at_line_end);
    CHECK(IsPartOf(part, whole, /*within_line=*/true) == row.cut_within_line);
  }
}

TEST_CASE("a missing file is not pruned while its folder may be unmounted") {
  using Folder = DirectoryScan::Folder;
  const struct {
    const char* title;
    std::optional<Folder> app;  // The folder of the missing file app/a.yaml, now.
    std::set<std::string> remaining;
    const char* emptied;
  } rows[] = {
      {"the same folder", Folder{"<app>"}, {"b.yaml"}, ""},
      {"a deleted folder", {}, {"b.yaml"}, ""},
      {"an empty root", Folder{"<app>"}, {}, "."},
      {"a replaced folder", Folder{"<new>"}, {"b.yaml"}, "app"},
      {"a replaced folder with a manifest", Folder{"<new>"}, {"app/b.yaml"}, ""},
      {"a folder with a longer name", Folder{"<new>"}, {"apple/b.yaml"}, "app"},
      {"a repository", Folder{.identity = "<app>", .repository = true}, {"b.yaml"}, "app"},
      {".allow-empty", Folder{.identity = "<new>", .allows_empty = true}, {}, ""},
      {".keep in a replaced folder", Folder{.identity = "<new>", .only_keep = true}, {}, ""},
      {".keep in the same folder", Folder{.identity = "<app>", .only_keep = true}, {}, "."},
  };
  DirectoryScan before;
  before.folders = {{".", Folder{"<root>"}}, {"app", Folder{"<app>"}}};
  const std::string known = before.FoldersAbove("app/a.yaml");
  for (const auto& row : rows) {
    CAPTURE(row.title);
    DirectoryScan now;
    now.folders["."] = Folder{"<root>"};
    if (row.app) now.folders["app"] = *row.app;
    CHECK(now.EmptiedFolder("app/a.yaml", known, row.remaining) == row.emptied);
  }
}

}  // namespace
}  // namespace skiff::operations::manifests
