/* The errors of backups and the image list. tests/python/backups_test.py has their results. */
#include "check.h"

TEST(ALocationIsOneFileOrOneDirectory) {
  char* out = NULL;
  FAILS(SKIFF_INVALID, "directory", skiff_backup_list(NULL, NULL, &out, &error));
  FAILS(SKIFF_INVALID, "directory", skiff_backup_list("/a", "/b", &out, &error));
  FAILS(SKIFF_NOT_FOUND, "/absent", skiff_backup_list("/absent", NULL, &out, &error));
  FAILS(SKIFF_NOT_FOUND, "/absent", skiff_backup_verify(NULL, "/absent", NULL, &out, &error));
  CHECK(out == NULL);
}

TEST(MissingArgumentsAreNamed) {
  char* out = NULL;
  FAILS(SKIFF_INVALID, "backups", skiff_backup_list(NULL, "/absent", NULL, &error));
  FAILS(SKIFF_INVALID, "data_dir",
        skiff_backup_restore(NULL, "/absent", NULL, NULL, NULL, NULL, NULL, &out, &error));
  FAILS(SKIFF_INVALID, "not both",
        skiff_backup_restore(NULL, "/absent", NULL, "/absent", NULL, "a", "b", &out, &error));
  FAILS(SKIFF_INVALID, "claim",
        skiff_backup_extract_claim(NULL, "/absent", NULL, NULL, "/absent", &out, &error));
  FAILS(SKIFF_INVALID, "cluster",
        skiff_backup_restore_claim(NULL, NULL, "/absent", NULL, "a", &out, &error));
  FAILS(SKIFF_INVALID, "cluster", skiff_backup_create(NULL, &out, &error));
  FAILS(SKIFF_INVALID, "cluster", skiff_image_list(NULL, &out, &error));
}

TEST(ANewClusterHasNoDestinationAndNoImage) {
  skiff_cluster* cluster = open_fake(1);
  char* out = NULL;
  FAILS(SKIFF_CONFLICT, "backup_config", skiff_backup_create(cluster, &out, &error));
  FAILS(SKIFF_NOT_FOUND, "absent", skiff_image_remove(cluster, "absent:v1", &error));
  FAILS(SKIFF_INVALID, "reference", skiff_image_remove(cluster, NULL, &error));
  OK(skiff_image_list(cluster, &out, &error));
  CHECK(strcmp(out, "[]") == 0);
  skiff_string_free(out);
  OK(skiff_cluster_close(&cluster, 1, &error));
}
