/* A forked child of a program that has a cluster open. The C handles own the C++ objects, so this
 * also covers their deletion. */
#include <sys/wait.h>
#include <unistd.h>

#include "check.h"

static skiff_cluster* open_at(const char* data_dir) {
  skiff_cluster* cluster = NULL;
  skiff_options* options = skiff_options_new();
  skiff_options_set_runtime(options, "fake");
  skiff_options_set_data_dir(options, data_dir);
  skiff_options_set_listen(options, "127.0.0.1:0");
  OK(skiff_cluster_open(options, &cluster, &error));
  skiff_options_free(&options);
  return cluster;
}

/* LeakSanitizer would report the objects that the child abandons, and ThreadSanitizer does not let
 * it start threads. */
const char* __asan_default_options(void) __attribute__((visibility("default")));
const char* __asan_default_options(void) { return "detect_leaks=0"; }
const char* __tsan_default_options(void) __attribute__((visibility("default")));
const char* __tsan_default_options(void) { return "die_after_fork=0:report_bugs=0"; }

TEST(a_child_cannot_use_inherited_handles_and_does_not_disturb_them) {
  char dir[] = "/tmp/skiff-fork-XXXXXX";
  REQUIRE(mkdtemp(dir) != NULL);
  skiff_cluster* warm_up = open_fake(1); /* libuv keeps one pipe for the whole process. */
  OK(skiff_cluster_close(&warm_up, 1, &error));
  const long descriptors = count_entries("/proc/self/fd");
  skiff_cluster* cluster = open_at(dir);
  skiff_cluster* acting = NULL;
  skiff_watch* watch = NULL;
  skiff_event_type type;
  char* json = NULL;
  OK(skiff_cluster_as(cluster, "jane", NULL, &acting, &error));
  OK(skiff_watch_open(cluster, "nodes", NULL, NULL, NULL, &watch, &error));

  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    alarm(SOON_MS / 1000);
    CHECK(count_entries("/proc/self/fd") == descriptors + 1); /* The watch's number. */
    FAILS(SKIFF_CONFLICT, "forked child",
          skiff_get(cluster, "node", NULL, "node-0", &json, &error));
    FAILS(SKIFF_CONFLICT, "forked child", skiff_get(acting, "node", NULL, "node-0", &json, &error));
    FAILS(SKIFF_CONFLICT, "forked child", skiff_watch_next(watch, -1, &type, &json, &error));
    FAILS(SKIFF_CONFLICT, "forked child", skiff_cluster_stop_pods(cluster, -1, &error));
    /* The inherited handles are freed while their descriptors' numbers are in use again. */
    skiff_cluster* own = open_fake(1);
    skiff_watch_free(&watch);
    OK(skiff_cluster_close(&acting, 1, &error));
    OK(skiff_cluster_close(&cluster, 1, &error));
    OK(skiff_get(own, "node", NULL, "node-0", &json, &error));
    OK(skiff_cluster_close(&own, 1, &error));
    exit(test_failures);
  }
  int status = -1;
  CHECK(waitpid(child, &status, 0) == child && status == 0);

  OK(skiff_watch_next(watch, SOON_MS, &type, &json, &error));
  skiff_string_free(json);
  OK(skiff_apply(cluster, job_manifest("after", "", 0), NULL, NULL, &error));
  skiff_watch_free(&watch);
  OK(skiff_cluster_close(&acting, 1, &error));
  OK(skiff_cluster_stop_pods(cluster, SOON_MS, &error));
  OK(skiff_cluster_close(&cluster, 1, &error));
  CHECK(count_entries("/proc/self/fd") == descriptors);
  char command[64];
  snprintf(command, sizeof command, "rm -r %s", dir);
  CHECK(system(command) == 0);
}
