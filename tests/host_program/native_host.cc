// `native_host SCENARIO` is a host program for hosts_test.py. It loads SKIFF_LIBRARY as a plugin;
// with LD_PRELOAD it behaves as if it were linked with the library.
#include <dlfcn.h>
#include <pthread.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <locale>
#include <string>
#include <thread>

#include "capi/skiff.h"

#define API(name) reinterpret_cast<decltype(&skiff_##name)>(dlsym(library, "skiff_" #name))
#define EXPECT(condition) Expect(condition, #condition)
#define CALL(name, ...) EXPECT(API(name)(__VA_ARGS__, &error) == SKIFF_OK)

namespace {

void* library = nullptr;
skiff_cluster* cluster = nullptr;
skiff_worker* worker = nullptr;
skiff_error* error = nullptr;

void Expect(bool holds, const char* condition) {
  if (holds) return;
  std::fprintf(stderr, "failed: %s: %s\n", condition, error ? API(error_message)(error) : "");
  _exit(1);
}

void Load() {
  library = dlopen(std::getenv("SKIFF_LIBRARY"), RTLD_NOW);
  EXPECT(library != nullptr);
}

void Open() {
  skiff_options* options = API(options_new)();
  API(options_set_runtime)(options, "fake");
  API(options_set_data_dir)(options, "server");
  API(options_set_listen)(options, "127.0.0.1:0");
  CALL(cluster_open, options, &cluster);
  char* token = nullptr;
  CALL(token_create, "server", 600'000, &token);
  API(options_set_data_dir)(options, "worker");
  API(options_set_join)(options, API(cluster_url)(cluster), token);
  API(options_set_node)(options, "edge", "127.0.0.2");
  CALL(worker_open, options, &worker);
  API(string_free)(token);
  API(options_free)(&options);
}

// Returns while the controllers and nodes are still working.
void Deploy(const std::string& name, int replicas) {
  const std::string manifest = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + name +
                               "}, spec: {replicas: " + std::to_string(replicas) +
                               ", selector: {matchLabels: {app: " + name +
                               "}}, template: {metadata: {labels: {app: " + name +
                               "}}, spec: {containers: [{name: main, image: web}]}}}}";
  CALL(apply, cluster, manifest.c_str(), nullptr, nullptr);
  CALL(wait, cluster, "deployment", nullptr, name.c_str(), "condition=Progressing", 60'000);
}

void UseAndClose() {
  Deploy("web", 2);
  CALL(wait, cluster, "deployment", nullptr, "web", "condition=Available", 60'000);
  char* pods = nullptr;
  CALL(list, cluster, "pods", nullptr, nullptr, nullptr, &pods);
  EXPECT(std::string(pods).find("\"app\":\"web\"") != std::string::npos);
  API(string_free)(pods);
  CALL(worker_close, &worker, 0);
  CALL(cluster_close, &cluster, 0);
}

// This runs after the destructors of the library's shared dependencies, if it has any.
void CloseIfPossible() {
  for (const skiff_code code :
       {API(delete)(cluster, "deployment", nullptr, "busy", 0, &error),
        API(worker_close)(&worker, 0, nullptr), API(cluster_close)(&cluster, 0, nullptr)}) {
    EXPECT(code == SKIFF_OK || code == SKIFF_UNAVAILABLE);
  }
}

void Reload() {
  Load();
  EXPECT(dlclose(library) == 0);
  Load();
  Open();
  Deploy("busy", 5);
  EXPECT(dlclose(library) == 0);
  Load();
  UseAndClose();
  EXPECT(dlclose(library) == 0);
}

void* OnSmallStack(void*) {
  Open();
  const std::string deep =
      "{apiVersion: v1, kind: ConfigMap, metadata: {name: deep}, data: " + std::string(190, '[') +
      std::string(190, ']') + "}";
  EXPECT(API(apply)(cluster, deep.c_str(), nullptr, nullptr, nullptr) == SKIFF_INVALID);
  CALL(snapshot_save, cluster, "snapshot", nullptr);
  UseAndClose();
  return nullptr;
}

void SmallStacks() {
  Load();
  pthread_attr_t small;
  pthread_attr_init(&small);
  const size_t bytes = std::max<size_t>(48 << 10, PTHREAD_STACK_MIN);
  EXPECT(pthread_attr_setstacksize(&small, bytes) == 0 && pthread_setattr_default_np(&small) == 0);
  pthread_t thread{};
  EXPECT(pthread_create(&thread, &small, OnSmallStack, nullptr) == 0);
  pthread_join(thread, nullptr);
}

void ExitWhileBusy(const std::string& how) {
  // This handler runs last, and gives Skiff's threads time to use what the others have destroyed.
  std::atexit([] { usleep(500'000); });
  Load();
  if (how == "exit_after_openssl") {
    void* const openssl = dlopen("libssl.so.3", RTLD_NOW);
    EXPECT(reinterpret_cast<int (*)(uint64_t, void*)>(dlsym(openssl, "OPENSSL_init_ssl"))(
               0, nullptr) == 1);
  }
  Open();
  Deploy("busy", 150);
  if (how == "exit_from_thread") std::thread([] { std::exit(0); }).join();
  if (how == "exit_from_signal") {
    std::signal(SIGALRM, [](int) { std::exit(0); });
    ualarm(20'000, 0);
    CALL(wait, cluster, "deployment", nullptr, "busy", "delete", -1);
  }
}

}  // namespace

int main(int argc, char** argv) {
  EXPECT(argc == 2);
  const std::string scenario = argv[1];
  if (scenario == "reload") {
    Reload();
  } else if (scenario == "small_stacks") {
    SmallStacks();
  } else if (scenario.starts_with("exit")) {
    ExitWhileBusy(scenario);
  } else if (scenario == "close_at_exit") {
    std::atexit(CloseIfPossible);
    Load();
    Open();
    Deploy("busy", 5);
  } else if (scenario == "use_at_exit") {
    Load();
    std::atexit(UseAndClose);
    Open();
    Deploy("busy", 5);
  } else if (scenario == "closed_input") {
    close(STDIN_FILENO);
    Load();
    Open();
    UseAndClose();
  } else {
    EXPECT(scenario == "locale");
    std::locale::global(std::locale(""));
    Load();
    Open();
    UseAndClose();
  }
  return 0;
}
