/* Sandboxes from C, with real containers. tests/python/sandbox_cases.py covers their behaviour. */
#include <signal.h>
#include <unistd.h>

#include "check.h"

static char directory[] = "/tmp/skiff-sandbox-XXXXXX";

static const char* local(const char* name) {
  static char path[128];
  snprintf(path, sizeof path, "%s/%s", directory, name);
  return path;
}

static void expect_text(char* text, const char* part) {
  if (strstr(text, part) == NULL) fprintf(stderr, "got: %s\n", text);
  CHECK(strstr(text, part) != NULL);
  skiff_string_free(text);
}

static void check_session(skiff_sandbox* box) {
  skiff_session* session = NULL;
  skiff_cell* cell = NULL;
  skiff_cell_event event;
  size_t size = 0;
  int is_new = 0;
  FAILS(SKIFF_INVALID, "language",
        skiff_sandbox_open_session(box, "perl", NULL, &session, NULL, &error));
  OK(skiff_sandbox_open_session(box, "shell", "{\"env\":{\"A\":\"b\"}}", &session, &is_new,
                                &error));
  CHECK(is_new);
  OK(skiff_session_interrupt(session, &error));
  OK(skiff_session_close(session, &error));
  OK(skiff_session_start(session, "echo $A; false", 14, "{\"timeoutMs\":60000}", &cell, &error));
  do {
    OK(skiff_cell_next(cell, SOON_MS, &event, &error));
  } while (event.type != SKIFF_CELL_END);
  CHECK(strstr(event.data, "\"exitCode\":1") != NULL);
  CHECK(strcmp(skiff_cell_output(cell, 0, &size), "b\n") == 0 && size == 2);
  CHECK(skiff_cell_output(cell, 2, &size) == NULL);
  skiff_cell_free(&cell);
  skiff_session_free(&session);
}

static void check_life_cycle(skiff_cluster* cluster, skiff_sandbox* box) {
  char* json = NULL;
  skiff_forward* forward = NULL;
  uint16_t port = 0;
  OK(skiff_sandbox_set_lifetime(box, -1, &error));
  OK(skiff_sandbox_pause(box, &error));
  OK(skiff_sandbox_list(cluster, NULL, NULL, &json, &error));
  expect_text(json, "\"state\":\"paused\"");
  FAILS(SKIFF_CONFLICT, "paused", skiff_sandbox_stat(box, "/", NULL, &json, &error));
  OK(skiff_sandbox_stop(box, &error));
  FAILS(SKIFF_CONFLICT, "stopped", skiff_sandbox_usage(box, &json, &error));
  OK(skiff_sandbox_list(cluster, NULL, NULL, &json, &error));
  expect_text(json, "\"state\":\"stopped\"");
  OK(skiff_sandbox_resume(box, SOON_MS, &error));
  OK(skiff_sandbox_usage(box, &json, &error));
  expect_text(json, "\"diskBytes\":");
  FAILS(SKIFF_TIMEOUT, "port 80", skiff_sandbox_wait_for_port(box, 80, 0, &error));
  OK(skiff_sandbox_forward(box, 80, &port, &forward, &error));
  CHECK(port != 0);
  OK(skiff_forward_last_error(forward, &error));
  skiff_forward_free(&forward);
  FAILS(SKIFF_CONFLICT, "network", skiff_sandbox_set_network(box, "\"public\"", &error));
  OK(skiff_sandbox_refusals(box, &json, &error));
  expect_text(json, "\"entries\":[]");
}

static void check_serve(skiff_cluster* cluster) {
  const char* const options =
      "{\"name\":\"site\",\"command\":[\"busybox\",\"httpd\",\"-f\",\"-p\",\"8080\"]}";
  char* json = NULL;
  FAILS(SKIFF_INVALID, "port", skiff_serve(cluster, NULL, "busybox:test", 0, NULL, &json, &error));
  OK(skiff_serve(cluster, NULL, "busybox:test", 8080, options, &json, &error));
  expect_text(json, "\"name\":\"site\",\"namespace\":\"default\",\"host\":\"10.");
  OK(skiff_delete(cluster, "services", NULL, "site", -1, &error));
}

static void check_commands(skiff_sandbox* box) {
  const char* const script[] = {"sh", "-c", "cat; echo $A >&2; exit 3", NULL};
  const char* const sleeper[] = {"sleep", "1000", NULL};
  skiff_command_result result;
  OK(skiff_sandbox_exec(box, script, "{\"env\":{\"A\":\"b\"},\"maxOutputBytes\":3}", "i\0nput", 6,
                        &result, &error));
  CHECK(result.exit.exit_code == 3 && result.truncated && result.out_size == 3);
  CHECK(memcmp(result.out, "i\0n", 3) == 0);
  skiff_string_free(result.out);
  expect_text(result.err, "b\n");
  OK(skiff_sandbox_exec(box, sleeper, "{\"timeoutMs\":100}", NULL, 0, &result, &error));
  CHECK(result.exit.timed_out && result.exit.signal == SIGKILL);
  skiff_string_free(result.out);
  skiff_string_free(result.err);
  FAILS(SKIFF_INVALID, "\"timeout\"",
        skiff_sandbox_exec(box, sleeper, "{\"timeout\":1}", NULL, 0, &result, &error));
  FAILS(SKIFF_INVALID, "input", skiff_sandbox_exec(box, sleeper, NULL, NULL, 1, &result, &error));

  const char* const copier[] = {"sh", "-c", "cat; sleep 1000", NULL};
  skiff_command* command = NULL;
  skiff_command_event event;
  char* json = NULL;
  OK(skiff_sandbox_start(box, copier, "{\"background\":true,\"openInput\":true}", &command,
                         &error));
  CHECK(skiff_command_id(command) == 1 && skiff_command_fd(command) >= 0);
  FAILS(SKIFF_TIMEOUT, "timed out", skiff_command_next(command, 0, &event, &error));
  OK(skiff_command_write(command, "x", 1, &error));
  OK(skiff_command_close_input(command, &error));
  OK(skiff_command_resize(command, 80, 24, &error));
  skiff_command_free(&command);
  OK(skiff_sandbox_commands(box, &json, &error));
  expect_text(json, "\"cat; sleep 1000\"],\"exit\":null}]");
  OK(skiff_sandbox_attach(box, 1, &command, &error));
  OK(skiff_command_next(command, SOON_MS, &event, &error));
  REQUIRE(event.type == SKIFF_COMMAND_STDOUT);
  expect_text(event.data, "x");
  FAILS(SKIFF_INVALID, "signal", skiff_command_signal(command, 0, &error));
  OK(skiff_command_signal(command, SIGKILL, &error));
  OK(skiff_command_next(command, SOON_MS, &event, &error));
  CHECK(event.type == SKIFF_COMMAND_EXIT && event.exit.signal == SIGKILL && !event.exit.timed_out);
  skiff_command_free(&command);
}

static skiff_error* read_from_reader(void* reader, char* buffer, size_t size, size_t* count) {
  skiff_error* error = NULL;
  skiff_reader_read(reader, buffer, size, count, &error);
  return error;
}

static void check_streams(skiff_sandbox* box) {
  skiff_reader* reader = NULL;
  char* text = NULL;
  size_t size = 0;
  FAILS(SKIFF_NOT_FOUND, "/no", skiff_sandbox_open_file(box, "/no", NULL, &reader, &error));
  FAILS(SKIFF_INVALID, "read", skiff_sandbox_write_stream(box, "/a", NULL, NULL, NULL, &error));
  OK(skiff_sandbox_open_file(box, "/back/file", NULL, &reader, &error));
  CHECK(skiff_reader_size(reader) == 3);
  OK(skiff_sandbox_write_stream(box, "/streamed", read_from_reader, reader, NULL, &error));
  skiff_reader_free(&reader);
  OK(skiff_sandbox_read_file(box, "/streamed", NULL, &text, &size, &error));
  CHECK(size == 3 && memcmp(text, "a\0b", 4) == 0);
  skiff_string_free(text);
}

static void check_files(skiff_sandbox* box) {
  char* text = NULL;
  size_t size = 0;
  int fd = -1;
  OK(skiff_sandbox_make_directory(box, "/d/e", NULL, &error));
  OK(skiff_sandbox_write_file(box, "/d/file", "a\0b", 3, "{\"mode\":384}", &error));
  OK(skiff_sandbox_copy_out(box, "/d", local("copy"), NULL, &text, &error));
  expect_text(text, "[]");
  OK(skiff_sandbox_remove(box, "/d", NULL, &error));
  FAILS(SKIFF_NOT_FOUND, "/d", skiff_sandbox_stat(box, "/d", NULL, &text, &error));
  OK(skiff_sandbox_copy_in(box, local("copy"), "/back", NULL, NULL, &error));
  OK(skiff_sandbox_read_file(box, "/back/file", NULL, &text, &size, &error));
  CHECK(size == 3 && memcmp(text, "a\0b", 4) == 0);
  skiff_string_free(text);
  OK(skiff_sandbox_list_files(box, "/back", NULL, &text, &error));
  expect_text(text, "{\"name\":\"file\",\"mode\":33152,\"size\":3,");
  FAILS(SKIFF_INVALID, "directory", skiff_sandbox_read_file(box, "/", NULL, &text, &size, &error));
  FAILS(SKIFF_UNAVAILABLE, "refused", skiff_sandbox_connect(box, 80, &fd, &error));
  check_streams(box);
}

/* Returns a pool that is still open. */
static skiff_sandbox_pool* check_pool(skiff_cluster* cluster) {
  skiff_sandbox_pool* pool = NULL;
  skiff_sandbox* box = NULL;
  char* text = NULL;
  FAILS(SKIFF_INVALID, "size",
        skiff_sandbox_pool_open(cluster, NULL, "busybox:test", NULL, 0, -1, &pool, &error));
  FAILS(SKIFF_INVALID, "image",
        skiff_sandbox_pool_open(cluster, NULL, NULL, NULL, 1, -1, &pool, &error));
  FAILS(SKIFF_INVALID, "name_space",
        skiff_sandbox_pool_open(cluster, "\xff", "busybox:test", NULL, 1, -1, &pool, &error));
  FAILS(SKIFF_INVALID, "pool", skiff_sandbox_pool_acquire(NULL, 0, &box, NULL, &error));
  FAILS(SKIFF_INVALID, "pool", skiff_sandbox_pool_wait(NULL, 1, 0, &error));
  FAILS(SKIFF_INVALID, "pool", skiff_sandbox_pool_close(NULL, &error));
  skiff_sandbox_pool_free(NULL);
  OK(skiff_sandbox_pool_open(cluster, NULL, "busybox:test", NULL, 2, -1, &pool, &error));
  FAILS(SKIFF_INVALID, "json", skiff_sandbox_pool_status(pool, NULL, &error));
  FAILS(SKIFF_INVALID, "operation", skiff_sandbox_pool_wait_open(pool, 1, 0, NULL, &error));
  FAILS(SKIFF_INVALID, "pool of 2", skiff_sandbox_pool_wait(pool, 3, SOON_MS, &error));
  OK(skiff_sandbox_pool_acquire(pool, SOON_MS, &box, NULL, &error));
  OK(skiff_sandbox_make_directory(box, "/mine", NULL, &error));
  OK(skiff_sandbox_terminate(box, &error));
  skiff_sandbox_free(&box);
  OK(skiff_sandbox_pool_wait(pool, 2, SOON_MS, &error));
  OK(skiff_sandbox_pool_status(pool, &text, &error));
  expect_text(text, "{\"ready\":2,\"starting\":0,");
  return pool;
}

TEST(a_sandbox_runs_commands_and_keeps_files) {
  char script[256];
  if (geteuid() != 0) {
    puts("SKIPPED: a_sandbox_runs_commands_and_keeps_files: needs root");
    return;
  }
  REQUIRE(mkdtemp(directory) != NULL);
  snprintf(script, sizeof script,
           "/usr/bin/python3 -B -c 'from support import image; image.write_image(\"%s\")'",
           local("image.tar"));
  REQUIRE(system(script) == 0);
  skiff_cluster* cluster = NULL;
  skiff_options* options = skiff_options_new();
  OK(skiff_cluster_open(options, &cluster, &error));
  skiff_options_free(&options);
  char* references = NULL;
  OK(skiff_image_load(cluster, local("image.tar"), &references, &error));
  skiff_string_free(references);

  skiff_sandbox* box = NULL;
  FAILS(SKIFF_TIMEOUT, "has not started",
        skiff_sandbox_create(cluster, NULL, "busybox:test",
                             "{\"name\":\"box\",\"memory\":\"9Ti\",\"startTimeoutMs\":200}", &box,
                             &error));
  OK(skiff_sandbox_create(cluster, NULL, "busybox:test", "{\"name\":\"box\"}", &box, &error));
  CHECK(strcmp(skiff_sandbox_name(box), "box") == 0);
  skiff_sandbox_free(&box);
  OK(skiff_sandbox_find(cluster, NULL, "box", SOON_MS, &box, &error));
  check_commands(box);
  check_files(box);
  check_session(box);
  check_life_cycle(cluster, box);
  check_serve(cluster);
  OK(skiff_sandbox_snapshot(box, "saved:v1", &references, &error));
  expect_text(references, "saved:v1");
  OK(skiff_sandbox_terminate(box, &error));
  OK(skiff_sandbox_terminate(box, &error));
  FAILS(SKIFF_CONFLICT, "deleted", skiff_sandbox_remove(box, "/back", NULL, &error));
  skiff_sandbox_pool* pool = check_pool(cluster);
  OK(skiff_cluster_close(&cluster, 1, &error));
  FAILS(SKIFF_UNAVAILABLE, "closed", skiff_sandbox_remove(box, "/back", NULL, &error));
  skiff_sandbox_free(&box);
  FAILS(SKIFF_UNAVAILABLE, "closed", skiff_sandbox_pool_acquire(pool, SOON_MS, &box, NULL, &error));
  OK(skiff_sandbox_pool_close(pool, &error));
  skiff_sandbox_pool_free(&pool);
  snprintf(script, sizeof script, "rm -r %s", directory);
  CHECK(system(script) == 0);
}

static skiff_code refuse_session(void* context, int* fd, skiff_error** error) {
  (void)context;
  (void)fd;
  *error = skiff_error_new(SKIFF_UNAVAILABLE, "no route");
  return SKIFF_UNAVAILABLE;
}

static skiff_code get_evicted_pod(void* context, char** json, skiff_error** error) {
  (void)error;
  *json = strdup(context);
  return SKIFF_OK;
}

TEST(a_program_with_its_own_client_gets_the_manifest_and_the_diagnosis) {
  static char evicted[] =
      "{\"metadata\":{\"name\":\"box\",\"labels\":{\"skiff.dev/sandbox\":\"true\"}},"
      "\"spec\":{\"containers\":[{\"name\":\"main\"}]},"
      "\"status\":{\"phase\":\"Failed\",\"reason\":\"Evicted\",\"message\":\"disk\"}}";
  char* pod = NULL;
  FAILS(SKIFF_UNSUPPORTED, "not Skiff", skiff_sandbox_manifest("web", NULL, 1, &pod, &error));
  OK(skiff_sandbox_manifest("web", NULL, 0, &pod, &error));
  FAILS(SKIFF_UNAVAILABLE, "has not started", skiff_sandbox_check(pod, &error));
  expect_text(pod, "\"automountServiceAccountToken\":false");
  FAILS(SKIFF_INVALID, "not a sandbox", skiff_sandbox_check("{}", &error));
  skiff_sandbox_link link = {sizeof link, evicted, refuse_session, get_evicted_pod};
  skiff_sandbox* box = NULL;
  OK(skiff_sandbox_from_link(evicted, &link, &box, &error));
  FAILS(SKIFF_CONFLICT, "Evicted: disk", skiff_sandbox_remove(box, "/file", NULL, &error));
  FAILS(SKIFF_UNSUPPORTED, "delete the pod", skiff_sandbox_terminate(box, &error));
  skiff_sandbox_free(&box);
}
