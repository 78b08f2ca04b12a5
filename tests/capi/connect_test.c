/* Connections and general requests. tests/cluster/sdk_suite_test.cc has the calls themselves. */
#include "check.h"

static skiff_cluster* open_server(void) {
  skiff_options* options = skiff_options_new();
  skiff_cluster* server = NULL;
  skiff_options_set_runtime(options, "fake");
  skiff_options_set_listen(options, "http://127.0.0.1:0");
  OK(skiff_cluster_open(options, &server, &error));
  skiff_options_free(&options);
  return server;
}

static skiff_cluster* connect_in(const skiff_cluster* server, const char* name_space) {
  char text[512];
  skiff_cluster* c = NULL;
  snprintf(text, sizeof text,
           "{clusters: [{name: c, cluster: {server: '%s'}}], "
           "contexts: [{name: x, context: {cluster: c, namespace: %s}}]}",
           skiff_cluster_url(server), name_space);
  OK(skiff_connect(text, "x", SKIFF_CONNECT_TEXT, &c, &error));
  return c;
}

TEST(AConnectionUsesItsContextsNamespaceAndLeavesNothingBehind) {
  skiff_cluster* server = open_server();
  skiff_cluster* c = connect_in(server, "kube-public");
  char* text = NULL;
  int status = 0;
  CHECK(strcmp(skiff_cluster_namespace(c), "kube-public") == 0);
  CHECK(strcmp(skiff_cluster_namespace(server), "default") == 0);
  OK(skiff_create(c, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}", NULL, NULL, &error));
  OK(skiff_request(server, "GET", "/api/v1/namespaces/kube-public/configmaps/a", NULL, NULL, 0,
                   SOON_MS, &status, &text, NULL, &error));
  CHECK(status == 200 && strstr(text, "\"ConfigMap\"") != NULL);
  skiff_string_free(text);
  FAILS(SKIFF_UNSUPPORTED, "embedded", skiff_image_load(c, "image.tar", NULL, &error));
  OK(skiff_cluster_close(&server, 1, &error));
  FAILS(SKIFF_UNAVAILABLE, "cannot be reached", skiff_get(c, "cm", NULL, "a", &text, &error));
  OK(skiff_cluster_close(&c, 0, &error));

  const long descriptors = count_entries("/proc/self/fd");
  server = open_server();
  c = connect_in(server, "default");
  OK(skiff_wait(c, "ns", NULL, "default", "create", SOON_MS, &error));
  OK(skiff_cluster_close(&c, 0, &error));
  OK(skiff_cluster_close(&server, 1, &error));
  CHECK(count_entries("/proc/self/fd") == descriptors);
}

TEST(BadArgumentsAreNamed) {
  skiff_cluster* c = NULL;
  char* text = NULL;
  int status = 0;
  FAILS(SKIFF_NOT_FOUND, "/absent", skiff_connect("/absent", NULL, 0, &c, &error));
  FAILS(SKIFF_INVALID, "YAML", skiff_connect("a: [", NULL, SKIFF_CONNECT_TEXT, &c, &error));
  FAILS(SKIFF_INVALID, "no text", skiff_connect(NULL, NULL, SKIFF_CONNECT_TEXT, &c, &error));
  FAILS(SKIFF_INVALID, "flags", skiff_connect("/absent", NULL, 64, &c, &error));
  c = open_fake(0);
  FAILS(SKIFF_INVALID, "body",
        skiff_request(c, "POST", "/", NULL, NULL, 1, SOON_MS, &status, &text, NULL, &error));
  FAILS(SKIFF_INVALID, "slash",
        skiff_request(c, "GET", "", NULL, NULL, 0, SOON_MS, &status, &text, NULL, &error));
  OK(skiff_cluster_close(&c, 1, &error));
}
