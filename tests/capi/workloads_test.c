/* Patch, scale, exec, Jobs without a manifest, and the causes of timeouts. */
#include "check.h"

static const char kWeb[] =
    "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: "
    "{app: web}}, template: {metadata: {labels: {app: web}, annotations: {fake.skiff.dev/output: "
    "up}}, spec: {containers: [{name: a, image: one}, {name: b, image: two}]}}}}";
static const char* const kTrue[] = {"true", NULL};

/* Whether `text` has the words. Frees it. */
static int had(char* text, const char* words) {
  const int found = text != NULL && strstr(text, words) != NULL;
  if (!found) fprintf(stderr, "no %s in %s\n", words, text != NULL ? text : "(null)");
  skiff_string_free(text);
  return found;
}

static skiff_cluster* open_virtual(void) {
  skiff_options* options = skiff_options_new();
  skiff_cluster* cluster = NULL;
  skiff_options_set_runtime(options, "fake");
  skiff_options_set_clock(options, "virtual");
  OK(skiff_cluster_open(options, &cluster, &error));
  skiff_options_free(&options);
  return cluster;
}

TEST(ThreeKindsOfPatch) {
  skiff_cluster* c = open_fake(0);
  char* text = NULL;
  const char* list =
      "{\"spec\":{\"template\":{\"spec\":{\"containers\":[{\"name\":\"b\",\"image\":\"new\"}]}}}}";
  OK(skiff_apply(c, kWeb, NULL, NULL, &error));
  OK(skiff_patch(c, "deploy", NULL, "web", "strategic", list, &text, &error));
  CHECK(had(text, "{\"name\":\"a\",\"image\":\"one\""));
  OK(skiff_patch(c, "deploy", NULL, "web", NULL, list, &text, &error));
  CHECK(had(text, "\"containers\":[{\"name\":\"b\",\"image\":\"new\""));
  OK(skiff_patch(c, "deploy", NULL, "web", "json",
                 "[{\"op\":\"replace\",\"path\":\"/spec/replicas\",\"value\":7}]", &text, &error));
  CHECK(had(text, "\"replicas\":7"));
  FAILS(SKIFF_INVALID, "cannot patch deploy/web",
        skiff_patch(c, "deploy", NULL, "web", "json", "{", NULL, &error));
  FAILS(SKIFF_INVALID, "must not change",
        skiff_patch(c, "deploy", NULL, "web", NULL, "{\"kind\":\"Pod\"}", NULL, &error));
  FAILS(SKIFF_INVALID, "`type`", skiff_patch(c, "deploy", NULL, "web", "xml", "{}", NULL, &error));
  FAILS(SKIFF_NOT_FOUND, "none", skiff_patch(c, "deploy", NULL, "none", NULL, "{}", NULL, &error));
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(ScaleThenLogsAndExecOfAWorkload) {
  skiff_cluster* c = open_fake(1);
  char* text = NULL;
  OK(skiff_apply(c, kWeb, NULL, NULL, &error));
  OK(skiff_scale(c, "deploy", NULL, "web", 2, &error));
  OK(skiff_wait(c, "deploy", NULL, "web", "jsonpath={.status.readyReplicas}=2", SOON_MS, &error));
  FAILS(SKIFF_INVALID, "replicas", skiff_scale(c, "deploy", NULL, "web", -1, &error));
  FAILS(SKIFF_INVALID, "no scale", skiff_scale(c, "ns", NULL, "default", 1, &error));
  OK(skiff_logs(c, NULL, "deploy/web", NULL, 0, &text, NULL, &error));
  CHECK(had(text, "up\n"));
  FAILS(SKIFF_INVALID, "no pod selector",
        skiff_logs(c, NULL, "ns/default", NULL, 0, &text, NULL, &error));

  skiff_exec_result done;
  const char* const echo[] = {"echo", "hi", NULL};
  const char* const fail[] = {"exit", "3", NULL};
  OK(skiff_exec(c, NULL, "deploy/web", "b", echo, SOON_MS, &done, &error));
  CHECK(done.exit_code == 0 && done.out_size == 3 && done.err_size == 0);
  CHECK(had(done.out, "hi\n") && had(done.err, ""));
  OK(skiff_exec(c, NULL, "deploy/web", NULL, fail, SOON_MS, &done, &error));
  CHECK(done.exit_code == 3 && had(done.out, "") && had(done.err, ""));
  FAILS(SKIFF_NOT_FOUND, "no container c",
        skiff_exec(c, NULL, "deploy/web", "c", echo, SOON_MS, &done, &error));
  FAILS(SKIFF_INVALID, "empty",
        skiff_exec(c, NULL, "deploy/web", NULL, echo + 2, SOON_MS, &done, &error));
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(AJobIsRunAwaitedAndCancelledOnAVirtualClock) {
  skiff_cluster* c = open_virtual();
  char *name = NULL, *result = NULL, *output = NULL;
  OK(skiff_job_run(
      c, NULL, "x", kTrue,
      "{\"env\":{\"A\":\"$(B)\"},\"cpu\":0.5,\"annotations\":{\"fake.skiff.dev/output\""
      ":\"hello\",\"fake.skiff.dev/run-seconds\":\"3600\"}}",
      &name, &error));
  FAILS(SKIFF_TIMEOUT, "clock stands still", skiff_wait_job(c, NULL, name, 1, &result, &error));
  OK(skiff_job_result(c, NULL, name, SOON_MS, &result, &output, NULL, &error));
  CHECK(had(result, "\"succeeded\":true") && had(output, "hello\n"));
  OK(skiff_get(c, "job", NULL, name, &result, &error));
  CHECK(had(result, "\"$$(B)\"}],\"resources\":{\"limits\":{\"cpu\":\"500m\"}"));
  OK(skiff_job_cancel(c, NULL, name, SOON_MS, &result, &error));
  CHECK(had(result, "\"succeeded\":true") && had(name, "run-"));

  OK(skiff_job_run(c, NULL, "x", NULL, "{\"network\":{\"allow\":[\"a.b\"]}}", &name, &error));
  OK(skiff_job_refusals(c, NULL, name, &result, &error));
  CHECK(had(result, "{\"entries\":[],\"unlisted\":0}") && had(name, "run-"));
  FAILS(SKIFF_NOT_FOUND, "absent", skiff_job_refusals(c, NULL, "absent", &result, &error));

  OK(skiff_job_run(c, NULL, "x", NULL, "{\"name\":\"big\",\"cpu\":\"64\"}", &name, &error));
  OK(skiff_settle(c, SOON_MS, &error));
  FAILS(SKIFF_TIMEOUT, "Insufficient cpu", skiff_wait_job(c, NULL, name, 1, &result, &error));
  OK(skiff_job_cancel(c, NULL, name, SOON_MS, &result, &error));
  CHECK(had(result, "\"reason\":\"Cancelled\"") && had(name, "big"));

  OK(skiff_job_run(c, NULL, "x", NULL, "{\"cpu\":64,\"timeoutMs\":1500}", &name, &error));
  OK(skiff_job_result(c, NULL, name, SOON_MS, &result, NULL, NULL, &error));
  CHECK(had(result, "DeadlineExceeded") && had(name, "run-"));
  OK(skiff_cluster_close(&c, 1, &error));
}

TEST(WrongArgumentsAreNamed) {
  skiff_cluster* c = open_fake(0);
  char* text = NULL;
  skiff_exec_result done;
  skiff_log_stream* stream = NULL;
  const char* const bad[] = {"\xff", NULL};
  FAILS(SKIFF_INVALID, "an image", skiff_job_run(c, NULL, NULL, NULL, NULL, &text, &error));
  FAILS(SKIFF_INVALID, "command", skiff_job_run(c, NULL, "x", bad, NULL, &text, &error));
  FAILS(SKIFF_INVALID, "\"gpu\"", skiff_job_run(c, NULL, "x", NULL, "{\"gpu\":1}", &text, &error));
  FAILS(SKIFF_INVALID, "\"env\"", skiff_job_run(c, NULL, "x", NULL, "{\"env\":1}", &text, &error));
  FAILS(SKIFF_INVALID, "name", skiff_job_run(c, NULL, "x", NULL, NULL, NULL, &error));
  FAILS(SKIFF_INVALID, "manifest", skiff_job_start(c, NULL, NULL, NULL, &error));
  FAILS(SKIFF_INVALID, "name", skiff_job_cancel(c, NULL, NULL, 0, NULL, &error));
  FAILS(SKIFF_INVALID, "result", skiff_job_result(c, NULL, "x", 0, NULL, NULL, NULL, &error));
  FAILS(SKIFF_NOT_FOUND, "x", skiff_job_result(c, NULL, "x", 0, &text, NULL, NULL, &error));
  FAILS(SKIFF_INVALID, "command", skiff_exec(c, NULL, "x", NULL, NULL, 0, &done, &error));
  FAILS(SKIFF_INVALID, "pod", skiff_exec_open(c, NULL, NULL, NULL, kTrue, &stream, &error));
  FAILS(SKIFF_INVALID, "patch", skiff_patch(c, "cm", NULL, "x", NULL, NULL, NULL, &error));
  FAILS(SKIFF_INVALID, "cluster", skiff_scale(NULL, "deploy", NULL, "x", 1, &error));
  OK(skiff_cluster_close(&c, 1, &error));
}
