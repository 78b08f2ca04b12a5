/* Runs a Job with an input and an output file on the cluster of a kubeconfig.
 *
 *   remote_job KUBECONFIG IMAGE
 */
#include <stdio.h>

#include "capi/skiff.h"

static void print_output(void* context, skiff_output_kind kind, const char* path, const char* data,
                         size_t size) {
  (void)context;
  printf("%d %s: %.*s\n", (int)kind, path, (int)size, data);
}

int main(int argc, char** argv) {
  const char* const command[] = {"sh", "-c", "cat in - > out; printf done", NULL};
  const skiff_input inputs[] = {{"in", "a file and ", 11}, {NULL, "standard input", 14}};
  skiff_cluster* cluster = NULL;
  skiff_error* error = NULL;
  char* name = NULL;
  const int failed =
      argc != 3 || skiff_connect(argv[1], NULL, 0, &cluster, &error) != SKIFF_OK ||
      skiff_job_run_with(cluster, NULL, argv[2], command, "{\"outputs\":[\"out\"]}", inputs, 2,
                         &name, &error) != SKIFF_OK ||
      skiff_job_collect(cluster, NULL, name, 60000, print_output, NULL, NULL, &error) != SKIFF_OK;
  if (failed) fprintf(stderr, "%s\n", skiff_error_message(error));
  skiff_error_free(&error);
  skiff_string_free(name);
  skiff_cluster_close(&cluster, 0, NULL);
  return failed;
}
