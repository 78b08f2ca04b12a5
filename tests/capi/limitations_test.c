/* What the host cannot provide, and strict admission. No host isolates a pod of the runtime
 * process, so these cases hold with and without root. */
#include "check.h"

static const char kPolicyAndPod[] =
    "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny},"
    " spec: {podSelector: {}}}\n---\n"
    "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {restartPolicy: Never,"
    " runtimeClassName: process, containers: [{name: main, command: ['true']}]}}";

static void check_outcome(int strict, const char* outcome) {
  skiff_cluster* cluster = NULL;
  skiff_options* options = skiff_options_new();
  skiff_options_set_runtime(options, "process");
  skiff_options_set_strict(options, strict);
  OK(skiff_cluster_open(options, &cluster, &error));
  skiff_options_free(&options);
  CHECK(skiff_host_limitations_requested(cluster) == 0);

  OK(skiff_apply(cluster, kPolicyAndPod, NULL, NULL, &error));
  OK(skiff_wait(cluster, "pod", NULL, "p", outcome, SOON_MS, &error));
  OK(skiff_wait(cluster, "pod", NULL, "p", "condition=skiff.dev/HostLimitation", SOON_MS, &error));
  CHECK(skiff_host_limitations_requested(cluster) == 1);
  char* json = NULL;
  OK(skiff_host_limitations(cluster, &json, &error));
  CHECK(strstr(json, "\"feature\":\"network-policy\"") != NULL);
  CHECK(strstr(json, "deny") != NULL);
  skiff_string_free(json);
  OK(skiff_cluster_close(&cluster, 1, &error));
}

TEST(a_pod_that_no_policy_can_isolate_runs_and_is_reported) {
  check_outcome(0, "jsonpath={.status.phase}=Succeeded");
}

TEST(a_strict_node_rejects_it) { check_outcome(1, "jsonpath={.status.reason}=HostLimitation"); }

TEST(simulated_nodes_lack_nothing) {
  skiff_cluster* cluster = open_fake(1);
  char* json = NULL;
  OK(skiff_host_limitations(cluster, &json, &error));
  CHECK(strcmp(json, "[]") == 0);
  skiff_string_free(json);
  FAILS(SKIFF_INVALID, "json", skiff_host_limitations(cluster, NULL, &error));
  OK(skiff_cluster_close(&cluster, 1, &error));
  FAILS(SKIFF_INVALID, "cluster", skiff_host_limitations(NULL, &json, &error));
  CHECK(skiff_host_limitations_requested(NULL) == 0);
  skiff_options_set_strict(NULL, 1);
  skiff_options_set_pod_max_pids(NULL, 100);
}
