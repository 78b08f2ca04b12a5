/* A scheduler of the program's own. */
#include "check.h"

typedef struct {
  int offers;
  int destroyed;
} counts;

static void destroy(void* context) { ++((counts*)context)->destroyed; }

static void check_bad_arguments(skiff_offer* offer) {
  CHECK(skiff_offer_pod_count(NULL) == 0 && skiff_offer_node_count(NULL) == 0);
  CHECK(strcmp(skiff_offer_pod_name(offer, 9), "") == 0);
  CHECK(strcmp(skiff_offer_node_name(NULL, 0), "") == 0);
  CHECK(skiff_offer_pod_request(offer, 0, NULL) == 0);
  CHECK(skiff_offer_node_available(offer, 0, "example.com/gpu") == 0);
  CHECK(!skiff_offer_fits(offer, 0, 9));
  FAILS(SKIFF_INVALID, "offer", skiff_offer_accept(NULL, 0, 0, &error));
  FAILS(SKIFF_INVALID, "the offer has 1 pods and 2 nodes", skiff_offer_accept(offer, 0, 2, &error));
  FAILS(SKIFF_INVALID, "reason", skiff_offer_decline(offer, "\xff", -1, &error));
  FAILS(SKIFF_INVALID, "retry_after_ms", skiff_offer_decline(offer, NULL, 0, &error));
  FAILS(SKIFF_INVALID, "json", skiff_offer_json(offer, NULL, &error));
}

/* Declines the first offer, and then takes the last node. */
static skiff_code last_node(void* context, skiff_offer* offer, skiff_error** failure) {
  check_bad_arguments(offer);
  if (++((counts*)context)->offers == 1) return skiff_offer_decline(offer, "not yet", 10, failure);
  CHECK(strcmp(skiff_offer_pod_name(offer, 0), "p") == 0);
  CHECK(skiff_offer_pod_request(offer, 0, "cpu") == 250);
  CHECK(skiff_offer_node_available(offer, 1, "cpu") == 4000);
  CHECK(strcmp(skiff_offer_node_name(offer, 1), "node-1") == 0);
  CHECK(skiff_offer_fits(offer, 0, 1));
  OK(skiff_offer_accept(offer, 0, 1, &error));
  FAILS(SKIFF_INVALID, "assigned already", skiff_offer_accept(offer, 0, 0, &error));
  return SKIFF_OK;
}

TEST(a_scheduler_declines_and_then_accepts) {
  counts seen = {0, 0};
  skiff_options* options = skiff_options_new();
  skiff_options_set_runtime(options, "fake");
  skiff_options_set_clock(options, "virtual");
  skiff_options_set_nodes(options, 2);
  skiff_options_add_scheduler(options, "last", last_node, &seen, destroy);
  skiff_cluster* cluster = NULL;
  OK(skiff_cluster_open(options, &cluster, &error));
  skiff_options_free(&options);
  OK(skiff_create(cluster,
                  "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {schedulerName: last, "
                  "containers: [{name: c, image: x, resources: {requests: {cpu: 250m}}}]}}",
                  NULL, NULL, &error));
  OK(skiff_advance(cluster, 1000, &error));
  OK(skiff_wait(cluster, "pods", NULL, "p", "condition=PodScheduled", SOON_MS, &error));
  char* pod = NULL;
  OK(skiff_get(cluster, "pods", NULL, "p", &pod, &error));
  CHECK(strstr(pod, "\"nodeName\":\"node-1\"") != NULL);
  skiff_string_free(pod);
  OK(skiff_cluster_close(&cluster, 1, &error));
  CHECK(seen.offers == 2);
  CHECK(seen.destroyed == 1);
}

TEST(a_scheduler_needs_a_callback) {
  counts seen = {0, 0};
  skiff_options_add_scheduler(NULL, "last", last_node, &seen, destroy);
  CHECK(seen.destroyed == 1);
  skiff_options_set_scheduling_strategy(NULL, "binpack");
  skiff_options* options = skiff_options_new();
  skiff_options_set_runtime(options, "fake");
  skiff_options_add_scheduler(options, "last", NULL, NULL, NULL);
  skiff_cluster* cluster = NULL;
  FAILS(SKIFF_INVALID, "callback is missing", skiff_cluster_open(options, &cluster, &error));
  skiff_options_free(&options);
}
