/* The pollable waits and map, driven only by their descriptors. */
#include <poll.h>

#include "check.h"

static const char kPod[] =
    "{apiVersion: v1, kind: Pod, metadata: {name: p, annotations: {fake.skiff.dev/output: up}},"
    " spec: {containers: [{name: a, image: one}]}}";
static const char kEndless[] =
    "{\"name\":\"long\",\"annotations\":{\"fake.skiff.dev/run-seconds\":\"100000\"}}";

static int readable(const skiff_operation* operation, int wait_ms) {
  struct pollfd wanted = {skiff_operation_fd(operation), POLLIN, 0};
  return poll(&wanted, 1, wait_ms) == 1;
}

/* Returns the first step that is not pending, as an event loop would find it. */
static skiff_code drive(skiff_operation* operation, skiff_step* step, skiff_error** error) {
  skiff_code code = SKIFF_OK;
  do {
    REQUIRE(readable(operation, SOON_MS));
    code = skiff_operation_next(operation, 0, step, error);
  } while (code == SKIFF_OK && step->state == SKIFF_STEP_PENDING);
  return code;
}

/* Runs steps until the operation waits for the cluster to change. */
static void run_until_idle(skiff_operation* operation) {
  skiff_step step;
  do {
    OK(skiff_operation_next(operation, 0, &step, &error));
    REQUIRE(step.state == SKIFF_STEP_PENDING);
  } while (readable(operation, 20));
}

static int has_item(const skiff_step* step, const char* words) {
  const int found = step->state == SKIFF_STEP_ITEM && strstr(step->json, words) != NULL;
  if (!found) fprintf(stderr, "no %s in state %d: %s\n", words, (int)step->state, step->json);
  return found;
}

static int has_output(const skiff_step* step, skiff_output_kind kind, const char* data) {
  for (size_t i = 0; i < step->output_count; ++i) {
    const skiff_output* each = &step->outputs[i];
    if (each->kind == kind) return each->size == strlen(data) && strcmp(each->data, data) == 0;
  }
  return 0;
}

static void expect_done_and_free(skiff_operation** operation) {
  skiff_step step;
  for (int i = 0; i < 2; ++i) {
    OK(drive(*operation, &step, &error));
    CHECK(step.state == SKIFF_STEP_DONE && step.json[0] == '\0' && step.output_count == 0);
  }
  skiff_operation_free(operation);
  CHECK(*operation == NULL);
}

TEST(AConditionALogAndACommand) {
  skiff_cluster* c = open_fake(1);
  skiff_operation* op = NULL;
  skiff_step step;
  OK(skiff_wait_open(c, "pod", NULL, "p", "create", -1, &op, &error));
  run_until_idle(op);
  OK(skiff_apply(c, kPod, NULL, NULL, &error));
  expect_done_and_free(&op);

  OK(skiff_logs_follow_open(c, NULL, "p", NULL, 1, SOON_MS, &op, &error));
  OK(drive(op, &step, &error));
  CHECK(step.state == SKIFF_STEP_ITEM && has_output(&step, SKIFF_OUTPUT_LOG, "p\n"));
  skiff_operation_free(&op);

  const char* const echo[] = {"echo", "hi", NULL};
  OK(skiff_exec_wait_open(c, NULL, "p", NULL, echo, SOON_MS, &op, &error));
  OK(drive(op, &step, &error));
  CHECK(has_item(&step, "{\"exitCode\":0}") && has_output(&step, SKIFF_OUTPUT_STDOUT, "hi\n"));
  expect_done_and_free(&op);

  OK(skiff_wait_open(c, "pod", NULL, "p", "delete", 20, &op, &error));
  FAILS(SKIFF_TIMEOUT, "it still exists; pod p is Running", drive(op, &step, &error));
  FAILS(SKIFF_TIMEOUT, "it still exists", drive(op, &step, &error));
  skiff_operation_free(&op);
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(JobsAreStartedPolledAndCancelled) {
  skiff_cluster* c = open_fake(1);
  skiff_operation* op = NULL;
  skiff_step step;
  char* text = NULL;
  OK(skiff_job_start_open(c, job_manifest("bad", "no", 3), NULL, SKIFF_JOB_READ_LOG, SOON_MS, &op,
                          &error));
  OK(drive(op, &step, &error));
  CHECK(has_item(&step, "\"name\":\"bad\"") && has_item(&step, "\"exitCode\":3"));
  CHECK(has_output(&step, SKIFF_OUTPUT_LOG, "no\n") && has_output(&step, SKIFF_OUTPUT_STDERR, ""));
  expect_done_and_free(&op);
  OK(skiff_job_logs(c, NULL, "bad", NULL, 1, &text, NULL, &error));
  CHECK(strcmp(text, "o\n") == 0);
  skiff_string_free(text);

  const char* const both[] = {"long", "bad", "bad", NULL};
  OK(skiff_job_run(c, NULL, "x", NULL, kEndless, &text, &error));
  skiff_string_free(text);
  OK(skiff_job_wait_open(c, NULL, both, SKIFF_JOB_SKIP_UNFINISHED, 0, &op, &error));
  OK(drive(op, &step, &error));
  CHECK(has_item(&step, "\"name\":\"bad\""));
  expect_done_and_free(&op);

  const char* const one[] = {"long", NULL};
  OK(skiff_job_wait_open(c, NULL, one, SKIFF_JOB_CANCEL, SOON_MS, &op, &error));
  OK(skiff_operation_next(op, -1, &step, &error));
  CHECK(has_item(&step, "\"reason\":\"Cancelled\""));
  expect_done_and_free(&op);
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(ASandboxWaitSaysWhyItEnds) {
  skiff_cluster* c = open_fake(0);
  skiff_operation* op = NULL;
  skiff_step step;
  char* pod = NULL;
  OK(skiff_sandbox_manifest("x", "{\"name\":\"box\"}", 0, &pod, &error));
  OK(skiff_apply(c, pod, NULL, NULL, &error));
  skiff_string_free(pod);
  OK(skiff_sandbox_wait_open(c, NULL, "box", 0, &op, &error));
  FAILS(SKIFF_TIMEOUT, "timed out", drive(op, &step, &error));
  skiff_operation_free(&op);

  OK(skiff_sandbox_wait_open(c, NULL, "box", -1, &op, &error));
  run_until_idle(op);
  OK(skiff_delete(c, "pod", NULL, "box", 0, &error));
  FAILS(SKIFF_CONFLICT, "has ended", drive(op, &step, &error));
  skiff_operation_free(&op);
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(AMapKeepsItsOrderAndItsLimitAndDeletesItsJobs) {
  skiff_cluster* c = open_fake(1);
  skiff_operation* map = NULL;
  skiff_step step;
  const char* const says = "{\"annotations\":{\"fake.skiff.dev/output\":\"first\"}}";
  OK(skiff_map_open(c, 3, 1, &map, &error));
  OK(drive(map, &step, &error));
  CHECK(step.state == SKIFF_STEP_NEEDS_INPUT);
  OK(skiff_map_submit(map, NULL, "x", NULL, says, NULL, 0, &error));
  OK(skiff_map_submit(map, NULL, "x", NULL, "{\"colour\":1}", NULL, 0, &error));
  OK(skiff_map_skip(map, "unreadable", &error));
  FAILS(SKIFF_CONFLICT, "3 are in flight", skiff_map_skip(map, "one too many", &error));
  OK(skiff_map_end_input(map, &error));
  OK(drive(map, &step, &error));
  CHECK(has_item(&step, "{\"index\":0,\"job\":{") &&
        has_output(&step, SKIFF_OUTPUT_STDOUT, "first\n"));
  OK(drive(map, &step, &error));
  CHECK(has_item(&step, "{\"index\":1,\"error\":") && has_item(&step, "colour"));
  OK(drive(map, &step, &error));
  CHECK(has_item(&step, "{\"index\":2,\"error\":\"unreadable\"}"));
  OK(drive(map, &step, &error));
  FAILS(SKIFF_CONFLICT, "has ended", skiff_map_skip(map, "late", &error));
  expect_done_and_free(&map);

  OK(skiff_map_open(c, 1, 0, &map, &error));
  OK(skiff_map_submit(map, NULL, "x", NULL, kEndless, NULL, 0, &error));
  run_until_idle(map);
  skiff_operation_free(&map);
  char* jobs = NULL;
  OK(skiff_list(c, "jobs", NULL, NULL, NULL, &jobs, &error));
  CHECK(strstr(jobs, "\"items\":[]") != NULL);
  skiff_string_free(jobs);
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(OperationsOutliveTheirCluster) {
  skiff_cluster* c = open_fake(0);
  skiff_operation *waiting = NULL, *unstarted = NULL, *map = NULL;
  skiff_step step;
  OK(skiff_wait_open(c, "pod", NULL, "p", "create", -1, &waiting, &error));
  OK(skiff_wait_open(c, "pod", NULL, "p", "create", -1, &unstarted, &error));
  OK(skiff_map_open(c, 2, 1, &map, &error));
  OK(skiff_map_submit(map, NULL, "x", NULL, NULL, NULL, 0, &error));
  run_until_idle(waiting);
  OK(skiff_cluster_close(&c, 1, &error));
  FAILS(SKIFF_UNAVAILABLE, "clos", drive(waiting, &step, &error));
  FAILS(SKIFF_UNAVAILABLE, "clos", drive(unstarted, &step, &error));
  FAILS(SKIFF_UNAVAILABLE, "clos", skiff_map_submit(map, NULL, "x", NULL, NULL, NULL, 0, &error));
  skiff_operation_free(&waiting);
  skiff_operation_free(&unstarted);
  skiff_operation_free(&map);
}

TEST(WrongArguments) {
  skiff_cluster* c = open_fake(0);
  skiff_operation* op = NULL;
  skiff_step step;
  const char* const none[] = {NULL};
  FAILS(SKIFF_INVALID, "`cluster`",
        skiff_wait_open(NULL, "pod", NULL, "p", "create", 0, &op, &error));
  FAILS(SKIFF_INVALID, "`operation`",
        skiff_wait_open(c, "pod", NULL, "p", "create", 0, NULL, &error));
  FAILS(SKIFF_INVALID, "cannot wait", skiff_wait_open(c, "pod", NULL, "p", "soon", 0, &op, &error));
  FAILS(SKIFF_INVALID, "`names`", skiff_job_wait_open(c, NULL, NULL, 0, 0, &op, &error));
  FAILS(SKIFF_INVALID, "`flags`", skiff_job_wait_open(c, NULL, none, 32, 0, &op, &error));
  FAILS(SKIFF_INVALID, "`flags`",
        skiff_job_start_open(c, "{}", NULL, SKIFF_JOB_CANCEL, 0, &op, &error));
  FAILS(SKIFF_INVALID, "empty", skiff_exec_wait_open(c, NULL, "p", NULL, none, 0, &op, &error));
  FAILS(SKIFF_INVALID, "negative", skiff_logs_follow_open(c, NULL, "p", NULL, -1, 0, &op, &error));
  FAILS(SKIFF_INVALID, "max_in_flight", skiff_map_open(c, 0, 1, &op, &error));
  FAILS(SKIFF_INVALID, "`operation`", skiff_operation_next(NULL, 0, &step, &error));
  FAILS(SKIFF_INVALID, "UID",
        skiff_job_check(c, "x", NULL, "{\"user\":\"root\"}", NULL, 0, &error));
  CHECK(op == NULL && skiff_operation_fd(NULL) == -1);
  skiff_operation_free(&op);
  skiff_operation_free(NULL);

  OK(skiff_job_wait_open(c, NULL, none, 0, 0, &op, &error));
  FAILS(SKIFF_INVALID, "skiff_map_open", skiff_map_end_input(op, &error));
  expect_done_and_free(&op);
  OK(skiff_cluster_close(&c, 1, &error));
}
