/* Image builds and snapshots. Steps that need pods are tested in tests/images. */
#include <unistd.h>

#include "check.h"

static void count_bytes(void* context, const char* data, size_t size) {
  (void)data;
  *(size_t*)context += size;
}

/* Returns a definition that needs no pod, whose root is a directory with one file. */
static const char* definition_in(char* dir) {
  static char text[300];
  REQUIRE(mkdtemp(dir) != NULL && chdir(dir) == 0 && symlink("target", "link") == 0);
  snprintf(text, sizeof text, "{\"rootfs\":\"%s\",\"steps\":[{\"env\":{\"A\":\"b\"}}]}", dir);
  return text;
}

TEST(ABuildIsCachedForBothCalls) {
  char dir[] = "/tmp/skiff-capi-images-XXXXXX";
  const char* const definition = definition_in(dir);
  skiff_options* options = skiff_options_new();
  skiff_cluster* c = NULL;
  skiff_options_set_nodes(options, 0);
  OK(skiff_cluster_open(options, &c, &error));
  skiff_options_free(&options);

  char* reference = NULL;
  size_t reported = 0;
  OK(skiff_image_build(c, NULL, definition, SOON_MS, count_bytes, &reported, &reference, &error));
  CHECK(strstr(reference, "skiff.local/default/build:") == reference && reported > 0);

  skiff_log_stream* stream = NULL;
  char* piece = NULL;
  size_t size = 0;
  OK(skiff_image_build_open(c, NULL, definition, &stream, &error));
  OK(skiff_log_stream_next(stream, SOON_MS, &piece, &size, &error));
  CHECK(piece[0] == 3 && strcmp(piece + 1, reference) == 0);
  skiff_string_free(piece);
  skiff_log_stream_free(&stream);
  skiff_string_free(reference);

  char unschedulable[300]; /* The cluster has no node. */
  snprintf(unschedulable, sizeof unschedulable, "{\"rootfs\":\"%s\",\"steps\":[{\"run\":[\"a\"]}]}",
           dir);
  FAILS(SKIFF_TIMEOUT, "timed out",
        skiff_image_build(c, NULL, unschedulable, 200, NULL, NULL, &reference, &error));
  OK(skiff_image_pack_input(dir, 1, -1, &piece, &error));
  CHECK(strstr(piece, "sha256:") == piece);
  skiff_string_free(piece);
  CHECK(unlink("link") == 0 && chdir("/") == 0 && rmdir(dir) == 0);
  FAILS(SKIFF_NOT_FOUND, dir, skiff_image_pack_input(dir, 0, -1, &piece, &error));
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(ASimulatedClusterChecksDefinitionsAndHasNoFiles) {
  skiff_cluster* c = open_fake(1);
  char* text = NULL;
  OK(skiff_image_build(c, NULL, "{\"registry\":\"a\",\"steps\":[{\"run\":[\"b\"]}]}", -1, NULL,
                       NULL, &text, &error));
  CHECK(strstr(text, "skiff.local/default/simulated:") == text);
  skiff_string_free(text);
  FAILS(SKIFF_INVALID, "either", skiff_image_build(c, NULL, "{}", -1, NULL, NULL, &text, &error));
  FAILS(SKIFF_INVALID, "\"from\"",
        skiff_image_build(c, NULL, "{\"from\":1}", -1, NULL, NULL, &text, &error));
  FAILS(SKIFF_INVALID, "must have one of",
        skiff_image_build(c, NULL, "{\"steps\":[{}]}", -1, NULL, NULL, &text, &error));
  FAILS(SKIFF_NOT_FOUND, "none",
        skiff_image_save_container(c, NULL, "none", NULL, NULL, &text, &error));
  OK(skiff_apply(c,
                 "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: [{name: c, "
                 "image: a}]}}",
                 NULL, NULL, &error));
  OK(skiff_wait(c, "pod", NULL, "p", "condition=Ready", SOON_MS, &error));
  FAILS(SKIFF_UNSUPPORTED, "have no image",
        skiff_image_save_container(c, NULL, "p", NULL, NULL, &text, &error));
  OK(skiff_cluster_close(&c, 1, &error));
}
