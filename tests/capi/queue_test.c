/* Job queues: defining one, its status, and a Job's position. */
#include "check.h"

static const char kQueuedJob[] =
    "{apiVersion: batch/v1, kind: Job, metadata: {name: a, labels: {skiff.dev/queue: q}},"
    " spec: {suspend: true, template: {spec: {restartPolicy: Never,"
    " containers: [{name: c, image: app}]}}}}";

TEST(AJobWaitsUntilItsQueueHasRoom) {
  skiff_cluster* c = open_fake(0);
  char* status = NULL;
  int64_t position = -1;
  FAILS(SKIFF_NOT_FOUND, "does not exist", skiff_queue_status(c, NULL, "q", &status, &error));
  FAILS(SKIFF_INVALID, "queue name", skiff_queue_define(c, NULL, "Q", 1, NULL, &error));
  FAILS(SKIFF_INVALID, "cpu=much", skiff_queue_define(c, NULL, "q", 1, "cpu=much", &error));
  OK(skiff_queue_define(c, NULL, "q", 0, "cpu=2,memory=1Gi", &error));
  OK(skiff_apply(c, kQueuedJob, NULL, NULL, &error));
  OK(skiff_queue_position(c, NULL, "q", "a", &position, &error));
  CHECK(position == 1);
  OK(skiff_queue_status(c, NULL, "q", &status, &error));
  CHECK(status != NULL && strstr(status, "\"waiting\":1") != NULL);
  skiff_string_free(status);
  FAILS(SKIFF_TIMEOUT, "waits in queue \"q\"", skiff_wait_job(c, NULL, "a", 10, &status, &error));
  OK(skiff_queue_job_status(c, NULL, "q", "a", &status, &error));
  CHECK(status != NULL && strstr(status, "paused") != NULL);
  skiff_string_free(status);

  OK(skiff_queue_define(c, NULL, "q", -1, NULL, &error));
  OK(skiff_wait(c, "job", NULL, "a", "jsonpath={.status.active}=1", SOON_MS, &error));
  OK(skiff_queue_position(c, NULL, "q", "a", &position, &error));
  CHECK(position == 0);
  FAILS(SKIFF_NOT_FOUND, "no Job", skiff_queue_position(c, NULL, "q", "b", &position, &error));
  OK(skiff_queue_delete(c, NULL, "q", &error));
  FAILS(SKIFF_INVALID, "cluster", skiff_queue_delete(NULL, NULL, "q", &error));
  OK(skiff_cluster_close(&c, 1, &error));
}
