/* Uploads, inputs from every source, saved and opened outputs, and the callbacks. */
#include <unistd.h>

#include "check.h"

enum { kStreamBytes = 3 << 20 };

/* `context` is the number of bytes that are left. */
static skiff_error* read_letters(void* context, char* buffer, size_t size, size_t* count) {
  size_t* left = context;
  *count = size < *left ? size : *left;
  memset(buffer, 'x', *count);
  *left -= *count;
  return NULL;
}

/* Without a context it fails, and with one it reports more than fits. */
static skiff_error* read_badly(void* context, char* buffer, size_t size, size_t* count) {
  buffer[0] = 0;
  *count = size + 1;
  return context == NULL ? skiff_error_new(SKIFF_DATA_LOSS, "the tape broke") : NULL;
}

/* Without a context it cancels. */
static skiff_error* note_progress(void* context, int64_t bytes, int64_t total_bytes) {
  if (context == NULL) return skiff_error_new(SKIFF_CONFLICT, "enough");
  *(int64_t*)context = bytes == total_bytes ? bytes : -1;
  return NULL;
}

static skiff_cluster* open_with_processes(void) {
  skiff_options* options = skiff_options_new();
  skiff_cluster* c = NULL;
  skiff_options_set_runtime(options, "process");
  OK(skiff_cluster_open(options, &c, &error));
  skiff_options_free(&options);
  return c;
}

/* Checks that `*text` has the words, and frees it. */
static void take_text(char** text, const char* words) {
  if (strstr(*text, words) == NULL) fprintf(stderr, "%s lacks %s\n", *text, words);
  CHECK(strstr(*text, words) != NULL);
  skiff_string_free(*text);
}

static void check_outputs(skiff_cluster* c) {
  char directory[] = "/tmp/skiff-files-XXXXXX";
  char buffer[64] = "";
  char* text = NULL;
  skiff_reader* reader = NULL;
  size_t count = 0;
  OK(skiff_job_open_output(c, NULL, "second", "n", &reader, &error));
  CHECK(skiff_reader_size(reader) == 8);
  FAILS(SKIFF_INVALID, "size", skiff_reader_read(reader, buffer, 0, &count, &error));
  OK(skiff_reader_read(reader, buffer, sizeof buffer, &count, &error));
  CHECK(count == 8 && strcmp(buffer, "3145735\n") == 0);
  OK(skiff_reader_read(reader, buffer, sizeof buffer, &count, &error));
  CHECK(count == 0);
  skiff_reader_free(&reader);
  CHECK(reader == NULL && skiff_reader_size(NULL) == -1);
  FAILS(SKIFF_NOT_FOUND, "no", skiff_job_open_output(c, NULL, "second", "no", &reader, &error));

  REQUIRE(mkdtemp(directory) != NULL);
  OK(skiff_job_save_outputs(c, NULL, "second", directory, NULL, NULL, &text, &error));
  take_text(&text, "{\"files\":1,\"bytes\":8,\"errors\":{\"no\":");
  snprintf(buffer, sizeof buffer, "%s/n", directory);
  CHECK(unlink(buffer) == 0 && rmdir(directory) == 0);
  OK(skiff_job_delete(c, NULL, "second", &error));
  FAILS(SKIFF_NOT_FOUND, "second", skiff_job_open_output(c, NULL, "second", "n", &reader, &error));
}

TEST(EverySourceReachesAJob) {
  skiff_cluster* c = open_with_processes();
  char path[] = "/tmp/skiff-input-XXXXXX";
  const int fd = mkstemp(path);
  REQUIRE(fd >= 0 && write(fd, "path", 4) == 4 && close(fd) == 0);
  size_t left = kStreamBytes;
  int64_t done = 0;
  char* text = NULL;
  const skiff_source stream = {.kind = SKIFF_SOURCE_STREAM, .read = read_letters, .context = &left};
  OK(skiff_upload_create(c, NULL, "data", &stream, -1, note_progress, &done, &text, &error));
  take_text(&text, "\"size\":3145728,\"isDirectory\":false}");
  CHECK(done == kStreamBytes);
  OK(skiff_upload_find(c, NULL, "data", &text, &error));
  take_text(&text, "{\"name\":\"data\",\"namespace\":\"default\",\"digest\":\"sha256:");
  OK(skiff_upload_list(c, NULL, &text, &error));
  take_text(&text, "[{\"name\":\"data\"");

  left = 2;
  const skiff_source sources[] = {{.path = "a", .data = "b", .size = 1},
                                  {.path = "b", .kind = SKIFF_SOURCE_PATH, .from = path},
                                  {.path = "c", .kind = SKIFF_SOURCE_UPLOAD, .name = "data"},
                                  stream};
  const char* const join[] = {"sh", "-c", "cat a b c - > out", NULL};
  OK(skiff_job_run_from(c, NULL, NULL, join, "{\"name\":\"first\",\"outputs\":[\"out\"]}", sources,
                        4, NULL, NULL, &text, &error));
  take_text(&text, "first");
  CHECK(unlink(path) == 0);
  OK(skiff_upload_delete(c, NULL, "data", &error));
  FAILS(SKIFF_NOT_FOUND, "data", skiff_upload_find(c, NULL, "data", &text, &error));

  const skiff_source output = {.kind = SKIFF_SOURCE_JOB_OUTPUT, .name = "first", .from = "out"};
  const char* const count[] = {"sh", "-c", "wc -c > n", NULL};
  OK(skiff_job_run_from(c, NULL, NULL, count, "{\"name\":\"second\",\"outputs\":[\"n\",\"no\"]}",
                        &output, 1, NULL, NULL, &text, &error));
  take_text(&text, "second");
  OK(skiff_wait_job(c, NULL, "second", SOON_MS, &text, &error));
  take_text(&text, "\"succeeded\":true");
  check_outputs(c);
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(AMapSharesAStream) {
  skiff_cluster* c = open_with_processes();
  size_t left = kStreamBytes;
  const skiff_source shared = {
      .path = "in", .kind = SKIFF_SOURCE_STREAM, .read = read_letters, .context = &left};
  const skiff_source own = {.path = "in", .data = "ab", .size = 2};
  const char* const command[] = {"wc", "-c", "in", NULL};
  const char* const wanted[] = {"3145728 in\n", "2 in\n", "3145728 in\n"};
  skiff_operation* map = NULL;
  skiff_step step;
  char* text = NULL;
  OK(skiff_map_open(c, 1, 1, &map, &error));
  OK(skiff_map_share(map, NULL, &shared, 1, NULL, NULL, &error));
  for (size_t i = 0; i < 3; ++i) {
    OK(skiff_map_submit_from(map, NULL, NULL, command, NULL, &own, i % 2, NULL, NULL, &error));
    OK(skiff_operation_next(map, SOON_MS, &step, &error));
    REQUIRE(step.state == SKIFF_STEP_ITEM && step.output_count > 0);
    CHECK(strcmp(step.outputs[0].data, wanted[i]) == 0);
  }
  skiff_operation_free(&map);
  OK(skiff_upload_list(c, NULL, &text, &error));
  take_text(&text, "[]");
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(CallbacksCancelAndBadSourcesAreNamed) {
  skiff_cluster* c = open_fake(0);
  size_t left = SIZE_MAX;
  char* text = NULL;
  skiff_source source = {.kind = SKIFF_SOURCE_STREAM, .read = read_letters, .context = &left};
  FAILS(SKIFF_CONFLICT, "enough",
        skiff_upload_create(c, NULL, NULL, &source, -1, note_progress, NULL, &text, &error));
  const struct {
    skiff_source source;
    skiff_code code;
    const char* words;
  } rows[] = {
      {{.kind = SKIFF_SOURCE_STREAM, .read = read_badly}, SKIFF_DATA_LOSS, "the tape broke"},
      {{.kind = SKIFF_SOURCE_STREAM, .read = read_badly, .context = c}, SKIFF_INVALID, "buffer"},
      {{.kind = SKIFF_SOURCE_STREAM}, SKIFF_INVALID, "source.read"},
      {{.size = 1}, SKIFF_INVALID, "source.data"},
      {{.kind = SKIFF_SOURCE_PATH}, SKIFF_INVALID, "source.from"},
      {{.kind = SKIFF_SOURCE_PATH, .from = "/absent"}, SKIFF_NOT_FOUND, "/absent"},
      {{.kind = SKIFF_SOURCE_UPLOAD}, SKIFF_INVALID, "source.name"},
      {{.kind = (skiff_source_kind)7}, SKIFF_INVALID, "source.kind"}};
  for (size_t i = 0; i < sizeof rows / sizeof *rows; ++i) {
    source = rows[i].source;
    FAILS(rows[i].code, rows[i].words,
          skiff_upload_create(c, NULL, NULL, &source, -1, NULL, NULL, &text, &error));
    FAILS(rows[i].code, rows[i].words,
          skiff_job_run_from(c, NULL, "x", NULL, NULL, &source, 1, NULL, NULL, &text, &error));
  }
  const skiff_source twice[] = {{.path = "a"}, {.path = "a", .kind = SKIFF_SOURCE_PATH}};
  FAILS(SKIFF_INVALID, "twice",
        skiff_job_run_from(c, NULL, "x", NULL, NULL, twice, 2, NULL, NULL, &text, &error));
  FAILS(SKIFF_INVALID, "files",
        skiff_sandbox_manifest("x", "{\"files\":{\"a\":{}}}", 0, &text, &error));
  OK(skiff_list(c, "jobs", NULL, NULL, NULL, &text, &error));
  take_text(&text, "\"items\":[]");
  OK(skiff_upload_list(c, NULL, &text, &error));
  take_text(&text, "[]");
  OK(skiff_progress_line(1, 2, 1000, 80, &text, &error));
  take_text(&text, " 50% ");
  OK(skiff_cluster_close(&c, 1, &error));
}
