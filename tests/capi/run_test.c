/* Jobs with inputs and outputs, and the functions for bindings. */
#include "check.h"

enum { kSeenBytes = 400 };

static void note_output(void* context, skiff_output_kind kind, const char* path, const char* data,
                        size_t size) {
  char* seen = context;
  const size_t used = strlen(seen);
  snprintf(seen + used, kSeenBytes - used, "[%d %s %zu %s]", (int)kind, path, size, data);
}

TEST(FilesAndStreamsGoInAndOut) {
  skiff_options* options = skiff_options_new();
  skiff_cluster* c = NULL;
  skiff_options_set_runtime(options, "process");
  OK(skiff_cluster_open(options, &c, &error));
  skiff_options_free(&options);
  const char* const command[] = {"sh", "-c", "cat - in > out; printf o; printf e >&2; exit 3",
                                 NULL};
  const skiff_input inputs[] = {{"in", "b\0c", 3}, {NULL, "a", 1}};
  char* name = NULL;
  char* text = NULL;
  char seen[kSeenBytes] = "";
  OK(skiff_job_run_with(c, NULL, NULL, command, "{\"outputs\":[\"out\",\"no\"]}", inputs, 2, &name,
                        &error));
  OK(skiff_job_collect(c, NULL, name, SOON_MS, note_output, seen, &text, &error));
  CHECK(strcmp(seen, "[1  1 o][2  1 e][3 out 4 ab][4 no 28 the command did not write it]") == 0);
  CHECK(strstr(text, "\"cause\":\"ExitCode\"") != NULL);
  skiff_string_free(text);
  snprintf(seen, sizeof seen, "job/%s", name);
  OK(skiff_logs_select(c, NULL, seen, NULL, 2, &text, NULL, &error));
  CHECK(strcmp(text, "e") == 0);
  skiff_string_free(text);
  skiff_string_free(name);
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(APlanAndACauseNeedNoCluster) {
  const skiff_input input = {"in", "abc", 3};
  char* text = NULL;
  OK(skiff_job_plan("kubernetes", "x", NULL, NULL, &input, 1, &text, &error));
  CHECK(strstr(text, "\"mountPath\":\"/work/in\"") != NULL && strstr(text, "\"YWJj\"") != NULL);
  skiff_string_free(text);
  OK(skiff_job_explain("{}", "{\"status\":{\"reason\":\"Evicted\"}}", "BackoffLimitExceeded", &text,
                       &error));
  CHECK(strcmp(text, "{\"cause\":\"Evicted\",\"message\":\"\"}") == 0);
  skiff_string_free(text);
}

TEST(BadArgumentsAreNamed) {
  skiff_cluster* c = open_fake(0);
  const skiff_input twice[] = {{NULL, "", 0}, {NULL, NULL, 0}};
  const skiff_input no_data = {"a", NULL, 1};
  char* text = NULL;
  FAILS(SKIFF_INVALID, "twice",
        skiff_job_run_with(c, NULL, "x", NULL, NULL, twice, 2, &text, &error));
  FAILS(SKIFF_INVALID, "data",
        skiff_job_run_with(c, NULL, "x", NULL, NULL, &no_data, 1, &text, &error));
  FAILS(SKIFF_INVALID, "inputs",
        skiff_job_run_with(c, NULL, "x", NULL, NULL, NULL, 1, &text, &error));
  const skiff_input large = {NULL, calloc(SKIFF_MAX_INPUT_BYTES + 1, 1), SKIFF_MAX_INPUT_BYTES + 1};
  FAILS(SKIFF_INVALID, "32 MiB",
        skiff_job_plan("skiff", "x", NULL, NULL, &large, 1, &text, &error));
  free((void*)large.data);
  FAILS(SKIFF_INVALID, "on_output", skiff_job_collect(c, NULL, "x", 0, NULL, NULL, NULL, &error));
  FAILS(SKIFF_INVALID, "stream", skiff_logs_select(c, NULL, "x", NULL, 3, &text, NULL, &error));
  FAILS(SKIFF_INVALID, "target", skiff_job_plan("k3s", "x", NULL, NULL, NULL, 0, &text, &error));
  FAILS(SKIFF_UNSUPPORTED, "network",
        skiff_job_plan("kubernetes", "x", NULL, "{\"network\":false}", NULL, 0, &text, &error));
  FAILS(SKIFF_INVALID, "job", skiff_job_explain("[", NULL, "", &text, &error));
  OK(skiff_cluster_close(&c, 1, &error));
}
