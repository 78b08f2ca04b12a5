/* A worker joins a cluster of the same process by token. */
#include <ftw.h>

#include "check.h"

static int remove_entry(const char* path, const struct stat* info, int kind, struct FTW* walk) {
  (void)info;
  (void)kind;
  (void)walk;
  return remove(path);
}

TEST(a_worker_joins_by_token) {
  char directory[] = "/tmp/skiff-capi-worker-XXXXXX";
  char server_dir[64];
  char worker_dir[64];
  REQUIRE(mkdtemp(directory) != NULL);
  snprintf(server_dir, sizeof(server_dir), "%s/server", directory);
  snprintf(worker_dir, sizeof(worker_dir), "%s/worker", directory);
  char* token = NULL;
  FAILS(SKIFF_NOT_FOUND, "holds no cluster", skiff_token_create(server_dir, 1000, &token, &error));

  skiff_options* options = skiff_options_new();
  skiff_options_set_data_dir(options, server_dir);
  skiff_options_set_runtime(options, "fake");
  skiff_options_set_nodes(options, 0);
  skiff_options_set_listen(options, "127.0.0.1:0");
  skiff_cluster* cluster = NULL;
  OK(skiff_cluster_open(options, &cluster, &error));
  FAILS(SKIFF_INVALID, "positive", skiff_token_create(server_dir, 0, &token, &error));
  OK(skiff_token_create(server_dir, SOON_MS, &token, &error));

  skiff_options_set_data_dir(options, worker_dir);
  skiff_options_set_join(options, skiff_cluster_url(cluster), token);
  skiff_options_set_node(options, "edge", "127.0.0.2");
  skiff_options_add_node_label(options, "rack", "a");
  skiff_cluster* wrong = NULL;
  FAILS(SKIFF_INVALID, "skiff_worker_open", skiff_cluster_open(options, &wrong, &error));
  skiff_worker* worker = NULL;
  OK(skiff_worker_open(options, &worker, &error));
  CHECK(strcmp(skiff_worker_name(worker), "edge") == 0);
  CHECK(strcmp(skiff_worker_node_ip(worker), "127.0.0.2") == 0);
  char* node = NULL;
  OK(skiff_get(cluster, "node", NULL, "edge", &node, &error));
  CHECK(node != NULL && strstr(node, "\"rack\":\"a\"") != NULL);

  char* tokens = NULL;
  FAILS(SKIFF_INVALID, "its ID", skiff_token_revoke(server_dir, "x", &error));
  OK(skiff_token_revoke(server_dir, token, &error));
  OK(skiff_token_list(server_dir, &tokens, &error));
  CHECK(tokens != NULL && strstr(tokens, "\"revoked\":true") != NULL);
  skiff_string_free(tokens);

  OK(skiff_worker_stop_pods(worker, SOON_MS, &error));
  OK(skiff_worker_close(&worker, 1, &error));
  CHECK(worker == NULL);
  OK(skiff_cluster_close(&cluster, 1, &error));
  skiff_string_free(node);
  skiff_string_free(token);
  skiff_options_free(&options);
  CHECK(nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS) == 0);
}

TEST(null_arguments_are_invalid) {
  skiff_worker* worker = NULL;
  skiff_options_set_join(NULL, "x", "x");
  skiff_options_set_node(NULL, "x", "x");
  skiff_options_add_node_label(NULL, "x", "x");
  FAILS(SKIFF_INVALID, "`options`", skiff_worker_open(NULL, &worker, &error));
  FAILS(SKIFF_INVALID, "`token`", skiff_token_create("x", 1, NULL, &error));
  CHECK(strcmp(skiff_worker_name(NULL), "") == 0);
  FAILS(SKIFF_INVALID, "`worker`", skiff_worker_stop_pods(NULL, 0, &error));
  OK(skiff_worker_close(NULL, 0, &error));
}
