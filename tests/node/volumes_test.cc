#include "node/volumes/volumes.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "api/time.h"
#include "base/unique_fd.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "node/volumes/pod_token.h"
#include "node/volumes/volume_files.h"
#include "tests/api/from_json.h"
#include "tests/support/skip.h"

namespace skiff::node {
namespace {

namespace fs = std::filesystem;

struct Table {
  std::string dir;
  References references;
  corev1::Pod pod;

  explicit Table(const std::string& volume = R"({"name":"v","emptyDir":{}})") {
    char path[] = "/tmp/skiff-volumes-test.XXXXXX";
    REQUIRE(mkdtemp(path) != nullptr);
    dir = path;
    pod = api::FromJson<corev1::Pod>(
        R"({"metadata":{"name":"p","namespace":"ns","labels":{"app":"web"}},
            "spec":{"containers":[{"name":"c","volumeMounts":[{"name":"v","mountPath":"/v"}]}],
                    "volumes":[)" +
        volume + "]}}");
    Put("one", "x");
  }
  ~Table() {
    RemoveVolumes(dir).IgnoreError();
    fs::remove_all(dir);
  }
  void Put(const std::string& k, const std::string& other) {
    auto map = std::make_unique<corev1::ConfigMap>();
    (*map->mutable_data())["k"] = k;
    if (!other.empty()) (*map->mutable_data())["other"] = other;
    references["configmaps/c"] = api::Object::Make(std::move(map));
    references["secrets/s"] = api::ObjectFromJson<corev1::Secret>(
        R"({"metadata":{"name":"s"},"data":{"pw":"aHVzaA=="}})");
  }
  PodPlaces Places() const {
    PodPlaces places;
    places.volumes_dir = dir + "/pod";
    return places;
  }
  absl::Status Make() const { return MakeVolumes(pod, Places(), references).status(); }
  absl::Status Update() const { return UpdateVolumes(pod, Places(), references); }
  std::string Path(const std::string& file = "") const { return dir + "/pod/v/" + file; }
  std::string Read(const std::string& file) const {
    std::ifstream in(Path(file));
    std::stringstream out;
    out << in.rdbuf();
    return in ? out.str() : "(none)";
  }
  int Mode(const std::string& file) const {
    struct stat info;
    return stat(Path(file).c_str(), &info) == 0 ? static_cast<int>(info.st_mode & 07777) : -1;
  }
};

std::string Failure(const std::string& why) {
  return "MountVolume.SetUp failed for volume \"v\" : " + why;
}

const char kConfig[] = R"({"name":"v","configMap":{"name":"c"}})";

TEST_CASE("AConfigMapVolumeShowsItsEntriesThroughOneLink") {
  Table table(kConfig);
  REQUIRE(table.Make().ok());
  CHECK(table.Read("k") == "one");
  CHECK(fs::read_symlink(table.Path("k")) == "..data/k");
  CHECK(fs::is_symlink(table.Path("..data")));
}

TEST_CASE("AChangeReplacesAllFilesAtOnceAndNamesComeAndGo") {
  Table table(kConfig);
  REQUIRE(table.Make().ok());
  const fs::path before = fs::read_symlink(table.Path("..data"));
  REQUIRE(table.Update().ok());
  CHECK(fs::read_symlink(table.Path("..data")) == before);
  table.Put("two", "");
  REQUIRE(table.Update().ok());
  CHECK(table.Read("k") == "two");
  CHECK_FALSE(fs::is_symlink(table.Path("other")));
  CHECK(fs::read_symlink(table.Path("..data")) != before);
  CHECK_FALSE(fs::exists(table.Path(before)));
}

TEST_CASE("AFileThatIsOpenKeepsItsOldContent") {
  Table table(kConfig);
  REQUIRE(table.Make().ok());
  std::ifstream open(table.Path("k"));
  table.Put("two", "x");
  REQUIRE(table.Update().ok());
  std::string text;
  open >> text;
  CHECK(text == "one");
}

TEST_CASE("AnObjectThatIsGoneLeavesTheFilesAsTheyWere") {
  Table table(kConfig);
  REQUIRE(table.Make().ok());
  table.references["configmaps/c"] = nullptr;
  CHECK(table.Update().message() == Failure("configmap \"c\" not found"));
  CHECK(table.Make().ok());  // For a container that starts again.
  CHECK(table.Read("k") == "one");
}

TEST_CASE("ItemsChooseNamesAndModes") {
  Table table(R"({"name":"v","configMap":{"name":"c","defaultMode":256,
                  "items":[{"key":"k","path":"deep/er/file"},
                           {"key":"other","path":"o","mode":384}]}})");
  REQUIRE(table.Make().ok());
  CHECK(table.Read("deep/er/file") == "one");
  CHECK(table.Mode("deep/er/file") == 0400);
  CHECK(table.Mode("o") == 0600);
  CHECK(table.Read("k") == "(none)");
}

TEST_CASE("AKeyThatDoesNotExistIsAnErrorUnlessItIsOptional") {
  Table wrong(R"({"name":"v","configMap":{"name":"c","items":[{"key":"no","path":"n"}]}})");
  CHECK(wrong.Make().message() == Failure("configmap \"c\" references non-existent key: no"));
  Table optional(R"({"name":"v","configMap":{"name":"none","optional":true}})");
  CHECK(optional.Make().ok());
  Table missing(R"({"name":"v","secret":{"secretName":"none"}})");
  CHECK(missing.Make().message() == Failure("secret \"none\" not found"));
  Table escape(R"({"name":"v","configMap":{"name":"c","items":[{"key":"k","path":"../x"}]}})");
  CHECK_FALSE(escape.Make().ok());
}

TEST_CASE("AProjectedVolumeHoldsSeveralSources") {
  Table table(R"({"name":"v","projected":{"sources":[
      {"configMap":{"name":"c","items":[{"key":"k","path":"sub/k"}]}},{"secret":{"name":"s"}},
      {"downwardAPI":{"items":[{"path":"labels",
                                "fieldRef":{"fieldPath":"metadata.labels"}}]}}]}})");
  REQUIRE(table.Make().ok());
  CHECK(table.Read("sub/k") == "one");
  CHECK(table.Read("pw") == "hush");
  CHECK(table.Read("labels") == "app=\"web\"");
  CHECK(VolumeReferencesOf(table.pod.spec()) ==
        std::vector<std::string>{"configmaps/c", "secrets/s"});
  CHECK(ShowsPodFields(table.pod.spec()));
  (*table.pod.mutable_metadata()->mutable_labels())["app"] = "new";
  REQUIRE(table.Update().ok());
  CHECK(table.Read("labels") == "app=\"new\"");
}

TEST_CASE("ATokenIsForThePodsOwnUser") {
  Table table(R"({"name":"v","projected":{"sources":[
      {"serviceAccountToken":{"path":"t","expirationSeconds":600,"audience":"a/b"}}]}})");
  CHECK(table.Make().message() == Failure("the API gave no token for the service account \"\""));
  const std::vector<std::string> names = VolumeReferencesOf(table.pod.spec());
  REQUIRE(names == std::vector<std::string>{"tokens/600/a/b"});
  CHECK(IsTokenReference(names[0]));
  auto answer = std::make_unique<authenticationv1::TokenRequest>();
  answer->mutable_status()->set_token("secret");
  table.references[names[0]] = api::Object::Make(std::move(answer));
  REQUIRE(table.Make().ok());
  CHECK(table.Read("t") == "secret");
  CHECK(table.Mode("t") == 0644);  // It is not known who that is.
  table.pod.mutable_spec()->mutable_security_context()->set_run_as_user(getuid());
  table.pod.mutable_spec()->add_containers();
  REQUIRE(table.Make().ok());
  CHECK(table.Mode("t") == 0600);
}

TEST_CASE("ATokenIsAskedForAndRenewedInTime") {
  const auto pod = api::ObjectFromJson<corev1::Pod>(
      R"({"metadata":{"name":"p","namespace":"ns","uid":"u"},"spec":{"serviceAccountName":"r"}})");
  const client::Write write = RequestForToken(*pod, "tokens/600/a/b");
  CHECK(write.name == "r");
  CHECK(write.name_space == "ns");
  auto request = std::make_unique<authenticationv1::TokenRequest>(
      static_cast<const authenticationv1::TokenRequest&>(*write.object));
  CHECK(request->spec().audiences(0) == "a/b");
  CHECK(request->spec().bound_object_ref().u_id() == "u");
  const absl::Time made = absl::FromUnixSeconds(1'800'000'000);
  *request->mutable_status()->mutable_expiration_timestamp() =
      api::MakeTime(made + absl::Minutes(10));
  CHECK(TokenRenewal(*api::Object::Make(std::make_unique<authenticationv1::TokenRequest>(
            *request))) == made + absl::Minutes(8));
  request->mutable_spec()->set_expiration_seconds(10 * 24 * 3600);
  *request->mutable_status()->mutable_expiration_timestamp() =
      api::MakeTime(made + absl::Hours(240));
  CHECK(TokenRenewal(*api::Object::Make(std::move(request))) == made + absl::Hours(24));
}

TEST_CASE("WhatCannotBeMadeSaysWhatCan") {
  Table trust(R"({"name":"v","projected":{"sources":[{"clusterTrustBundle":{"path":"t"}}]}})");
  CHECK(trust.Make().message() == Failure("the ClusterTrustBundles could not be read"));
  Table git(R"({"name":"v","gitRepo":{"repository":"a"}})");
  CHECK(git.Make().message() ==
        Failure("this node does not support its source: use emptyDir, "
                "hostPath, configMap, secret, downwardAPI, projected, image, "
                "persistentVolumeClaim, ephemeral, csi or nfs"));
  Table huge(R"({"name":"v","emptyDir":{"medium":"HugePages"}})");
  CHECK_FALSE(huge.Make().ok());
}

TEST_CASE("AHostPathIsCheckedForItsType") {
  struct Row {
    const char* path;
    const char* type;
    bool good;
  };
  for (const Row& row : {Row{"/etc", "Directory", true}, Row{"/etc", "File", false},
                         Row{"/etc/passwd", "File", true}, Row{"/dev/null", "CharDevice", true},
                         Row{"/etc/passwd", "Socket", false}, Row{"/nonexistent", "File", false}}) {
    INFO(row.path << " " << row.type);
    Table table(std::string(R"({"name":"v","hostPath":{"path":")") + row.path + R"(","type":")" +
                row.type + R"("}})");
    CHECK(table.Make().ok() == row.good);
  }
}

TEST_CASE("AnEmptyDirIsTheContainersOwnOnceItIsMade") {
  if (!support::RootOrSkip()) return;
  const bool memory = GENERATE(false, true);
  const bool group = GENERATE(false, true);
  Table table(memory ? R"({"name":"v","emptyDir":{"medium":"Memory"}})"
                     : R"({"name":"v","emptyDir":{}})");
  if (group) table.pod.mutable_spec()->mutable_security_context()->set_fs_group(123);
  REQUIRE(table.Make().ok());
  CHECK(table.Mode("") == (0777 | (group ? 02000 : 0) | (memory ? 01000 : 0)));
  struct stat info;
  REQUIRE(stat(table.Path().c_str(), &info) == 0);
  CHECK(info.st_gid == (group ? 123 : 0));
  REQUIRE(chmod(table.Path().c_str(), 0700) == 0);
  REQUIRE(table.Make().ok());  // For the next container.
  CHECK(table.Mode("") == 0700);
  REQUIRE(RemoveVolumes(table.dir + "/pod").ok());
}

TEST_CASE("WhoHasALeaseOnAFileDoesNotHoldUpTheNode") {
  Table table(kConfig);
  REQUIRE(table.Make().ok());
  const auto before = signal(SIGIO, SIG_IGN);
  const UniqueFd file(open(table.Path("k").c_str(), O_RDONLY));
  REQUIRE(fcntl(file.get(), F_SETLEASE, F_WRLCK) == 0);
  CHECK(table.Update().ok());  // Waits for the kernel's patience to end, or not at all.
  CHECK(table.Read("k") == "one");
  signal(SIGIO, before);
}

TEST_CASE("AVolumeInMemoryIsATmpfsOfItsSizeAndGoesWithThePod") {
  if (!support::RootOrSkip()) return;
  Table table(R"({"name":"v","emptyDir":{"medium":"Memory","sizeLimit":"64Ki"}})");
  REQUIRE(table.Make().ok());
  REQUIRE(table.Make().ok());
  CHECK(fs::space(table.Path()).capacity == 64 << 10);
  std::ofstream(table.Path("f")) << "x";
  REQUIRE(RemoveVolumes(table.dir + "/pod").ok());
  CHECK_FALSE(fs::exists(table.dir + "/pod"));
  std::ifstream mounts("/proc/self/mountinfo");
  std::stringstream text;
  text << mounts.rdbuf();
  CHECK(text.str().find(table.dir) == std::string::npos);
}

TEST_CASE("ASubPathDoesNotLeaveItsVolumeByWayOfALink") {
  if (!support::RootOrSkip()) return;
  Table table;
  REQUIRE(table.Make().ok());
  const std::string pod_dir = table.dir + "/pod";
  const std::string staging = StagingDir(pod_dir) + "/a.0";
  SECTION("a place that is made") {
    REQUIRE(StageSubPath(table.Path(), "deep/er", staging).ok());
    std::ofstream(staging + "/f") << "x";
    CHECK(table.Read("deep/er/f") == "x");
    CHECK(table.Mode("deep/er") == 0777);  // As the volume.
  }
  SECTION("a link to the machine's files") {
    for (const char* to : {"/etc", "..", "/"}) {
      fs::create_symlink(to, table.Path("evil"));
      CHECK(StageSubPath(table.Path(), "evil", staging).message() ==
            "subPath \"evil\" leads out of its volume");
      fs::remove(table.Path("evil"));
    }
  }
  SECTION("a link within the volume") {
    fs::create_directory(table.Path("one"));
    std::ofstream(table.Path("one/f")) << "x";
    fs::create_symlink("one", table.Path("other"));
    REQUIRE(StageSubPath(table.Path(), "other", staging).ok());
    CHECK(fs::exists(staging + "/f"));
  }
  SECTION("dots") { CHECK_FALSE(StageSubPath(table.Path(), "../other", staging).ok()); }
  REQUIRE(RemoveStaging(pod_dir).ok());
  CHECK_FALSE(fs::exists(StagingDir(pod_dir)));
}

TEST_CASE("ATokenVolumeThatCannotBeMountedNeedsNoToken") {
  if (!support::RootOrSkip()) return;
  Table table(R"({"name":"kube-api-access-abcde",
                  "projected":{"sources":[{"serviceAccountToken":{"path":"token"}}]}})");
  corev1::VolumeMount* mount =
      table.pod.mutable_spec()->mutable_containers(0)->mutable_volume_mounts(0);
  mount->set_name("kube-api-access-abcde");
  mount->set_mount_path(table.dir + "/absent");
  PodPlaces places = table.Places();
  CHECK(VolumeReferencesOf(MountableSpec(table.pod, places)).size() == 1);
  places.on_host = true;
  CHECK(VolumeReferencesOf(MountableSpec(table.pod, places)).empty());
  CHECK(MakeVolumes(table.pod, places, {}).ok());
  CHECK_FALSE(fs::exists(places.volumes_dir));
  // Version 0.1 created the directory all the same.
  fs::create_directories(places.volumes_dir + "/kube-api-access-abcde");
  CHECK(UpdateVolumes(table.pod, places, {}).ok());
  fs::create_directory(mount->mount_path());
  CHECK(VolumeReferencesOf(MountableSpec(table.pod, places)).size() == 1);
}

}  // namespace
}  // namespace skiff::node
