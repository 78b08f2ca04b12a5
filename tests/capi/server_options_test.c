/* The options for etcd, encryption at rest and the audit log. */
#include "check.h"

static char directory[] = "/tmp/skiff-capi-server-XXXXXX";

static const char* in_directory(const char* name) {
  static char paths[2][128];
  static int next = 0;
  char* out = paths[next++ % 2];
  snprintf(out, sizeof(paths[0]), "%s/%s", directory, name);
  return out;
}

TEST(the_options_reach_the_cluster) {
  REQUIRE(mkdtemp(directory) != NULL);
  FILE* keys = fopen(in_directory("keys"), "w");
  REQUIRE(keys != NULL);
  fputs("AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n", keys);
  fclose(keys);
  skiff_cluster* cluster = NULL;
  skiff_options* options = skiff_options_new();
  skiff_options_set_data_dir(options, in_directory("data"));
  skiff_options_set_nodes(options, 0);

  skiff_options_set_datastore(options, "http://127.0.0.1:1,etcd", NULL, NULL, NULL, NULL, -1);
  FAILS(SKIFF_INVALID, "datastore \"etcd\"", skiff_cluster_open(options, &cluster, &error));
  skiff_options_set_datastore(options, NULL, NULL, NULL, NULL, NULL, -1);
  skiff_options_set_audit(options, in_directory("absent"), in_directory("log"), 1, 1);
  FAILS(SKIFF_INVALID, "audit policy", skiff_cluster_open(options, &cluster, &error));
  skiff_options_set_audit(options, NULL, NULL, 1, 1);

  skiff_options_set_encryption_key_file(options, in_directory("keys"));
  OK(skiff_cluster_open(options, &cluster, &error));
  OK(skiff_apply(cluster, "{apiVersion: v1, kind: Secret, metadata: {name: a}}", NULL, NULL,
                 &error));
  OK(skiff_cluster_close(&cluster, 1, &error));
  OK(skiff_snapshot_save_offline_with(options, in_directory("snapshot"), NULL, &error));
  skiff_options_set_encryption_key_file(options, NULL);
  FAILS(SKIFF_CONFLICT, "is encrypted with key",
        skiff_snapshot_save_offline_with(options, in_directory("snapshot"), NULL, &error));
  skiff_options_free(&options);

  char command[64];
  snprintf(command, sizeof(command), "rm -r %s", directory);
  CHECK(system(command) == 0);
}

TEST(null_options_are_ignored_or_refused) {
  skiff_options_set_datastore(NULL, "x", NULL, NULL, NULL, NULL, 0);
  skiff_options_set_encryption_key_file(NULL, "x");
  skiff_options_set_audit(NULL, "x", "y", 1, 1);
  FAILS(SKIFF_INVALID, "options", skiff_snapshot_save_offline_with(NULL, "x", NULL, &error));
}
