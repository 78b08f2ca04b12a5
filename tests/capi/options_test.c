/* Options by name. tests/options/ has the tables of names and values. */
#include "check.h"

TEST(TheLastOfANameAndASetterCounts) {
  skiff_cluster* cluster = NULL;
  skiff_options* options = skiff_options_new();
  skiff_options_set_runtime(options, "unknown");
  OK(skiff_options_set(options, "runtime", "fake", &error));
  OK(skiff_options_set(options, "clock", "virtual", &error));
  OK(skiff_options_set(options, "nodes", "5000", &error));
  FAILS(SKIFF_INVALID, "option nodes: 5000", skiff_cluster_open(options, &cluster, &error));
  skiff_options_set_nodes(options, 2);
  FAILS(SKIFF_INVALID, "not an integer", skiff_options_set(options, "nodes", "x", &error));
  OK(skiff_cluster_open(options, &cluster, &error));
  OK(skiff_wait(cluster, "node", NULL, "node-1", "condition=Ready", SOON_MS, &error));
  OK(skiff_cluster_close(&cluster, 1, &error));
  skiff_worker* worker = NULL;
  FAILS(SKIFF_INVALID, "does not apply to a worker", skiff_worker_open(options, &worker, &error));
  skiff_options_free(&options);
}

TEST(BadArgumentsAreRejected) {
  skiff_options* options = skiff_options_new();
  FAILS(SKIFF_INVALID, "options", skiff_options_set(NULL, "nodes", "1", &error));
  FAILS(SKIFF_INVALID, "name", skiff_options_set(options, NULL, "1", &error));
  FAILS(SKIFF_INVALID, "name", skiff_options_set(options, "\xff", "1", &error));
  FAILS(SKIFF_INVALID, "value", skiff_options_set(options, "nodes", NULL, &error));
  FAILS(SKIFF_INVALID, "did you mean \"nodes\"", skiff_options_set(options, "node", "1", &error));
  FAILS(SKIFF_INVALID, "json", skiff_options_describe(NULL, &error));
  skiff_options_free(&options);
}
