/* The library's own log. A manifest directory with a broken file makes Open log a warning. */
#include <poll.h>
#include <unistd.h>

#include "check.h"

typedef struct SeenRecords {
  skiff_logger* logger;
  int warnings;
  int above_warning;
  skiff_code replacing;
} SeenRecords;

static void count_record(void* context, int level, const char* component, const char* message) {
  SeenRecords* seen = context;
  if (level > 2) ++seen->above_warning;
  if (level != 2 || strcmp(component, "manifests") != 0 || !strstr(message, "broken.yaml")) return;
  ++seen->warnings;
  seen->replacing = skiff_logger_set_callback(seen->logger, 0, NULL, NULL, NULL);
}

static skiff_cluster* open_and_warn(const skiff_logger* logger) {
  char dir[] = "/tmp/skiff-capi-logger-XXXXXX";
  REQUIRE(mkdtemp(dir) != NULL && chdir(dir) == 0);
  FILE* file = fopen("broken.yaml", "w");
  REQUIRE(file != NULL && fputs("{", file) >= 0 && fclose(file) == 0);
  skiff_cluster* cluster = NULL;
  skiff_options* options = skiff_options_new();
  skiff_options_set_runtime(options, "fake");
  skiff_options_set_manifest_dir(options, dir);
  skiff_options_set_logger(options, logger);
  OK(skiff_cluster_open(options, &cluster, &error));
  skiff_options_free(&options);
  CHECK(unlink("broken.yaml") == 0 && chdir("/") == 0 && rmdir(dir) == 0);
  return cluster;
}

TEST(ACallbackGetsTheRecordsUpToItsLevelUntilItIsCleared) {
  SeenRecords seen = {0};
  OK(skiff_logger_new(2, count_record, &seen, &seen.logger, &error));
  skiff_cluster* cluster = open_and_warn(seen.logger);
  OK(skiff_cluster_close(&cluster, 1, &error));
  CHECK(seen.warnings > 0 && seen.above_warning == 0 && seen.replacing == SKIFF_CONFLICT);

  seen.warnings = 0;
  OK(skiff_logger_set_callback(seen.logger, 4, NULL, NULL, &error));
  cluster = open_and_warn(seen.logger);
  skiff_logger_free(&seen.logger); /* The cluster may outlive it. */
  OK(skiff_cluster_close(&cluster, 1, &error));
  CHECK(seen.logger == NULL && seen.warnings == 0);
}

TEST(AQueueIsReadableWhileARecordWaits) {
  skiff_logger* logger = NULL;
  OK(skiff_logger_new_queue(2, &logger, &error));
  struct pollfd readable = {skiff_logger_fd(logger), POLLIN, 0};
  CHECK(poll(&readable, 1, 0) == 0);
  skiff_cluster* cluster = open_and_warn(logger);
  OK(skiff_cluster_close(&cluster, 1, &error));

  int level = 0, found = 0;
  char *component = NULL, *message = NULL;
  while (poll(&readable, 1, 0) == 1) {
    OK(skiff_logger_next(logger, 0, &level, &component, &message, &error));
    found += level == 2 && strcmp(component, "manifests") == 0 && strstr(message, "broken.yaml");
    skiff_string_free(component);
    skiff_string_free(message);
  }
  CHECK(found > 0);
  FAILS(SKIFF_TIMEOUT, "no log record",
        skiff_logger_next(logger, 0, &level, &component, &message, &error));
  FAILS(SKIFF_INVALID, "queue", skiff_logger_set_callback(logger, 2, count_record, NULL, &error));
  skiff_logger_free(&logger);
}

TEST(BadArgumentsAreRejected) {
  skiff_logger* logger = NULL;
  int level = 0;
  char* text = NULL;
  FAILS(SKIFF_INVALID, "verbosity", skiff_logger_new(5, NULL, NULL, &logger, &error));
  FAILS(SKIFF_INVALID, "verbosity", skiff_logger_new_queue(-1, &logger, &error));
  FAILS(SKIFF_INVALID, "logger", skiff_logger_new(1, NULL, NULL, NULL, &error));
  FAILS(SKIFF_INVALID, "logger", skiff_logger_set_callback(NULL, 1, NULL, NULL, &error));
  OK(skiff_logger_new(1, NULL, NULL, &logger, &error));
  CHECK(skiff_logger_fd(logger) == -1 && skiff_logger_fd(NULL) == -1);
  FAILS(SKIFF_INVALID, "no queue", skiff_logger_next(logger, 0, &level, &text, &text, &error));
  skiff_options_set_logger(NULL, logger);
  skiff_logger_free(&logger);
  skiff_logger_free(NULL);
}
