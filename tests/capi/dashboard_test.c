/* The dashboard of an embedded cluster. tests/dashboard/ has the tests of its behaviour. */
#include "check.h"

TEST(a_dashboard_makes_login_links) {
  skiff_options* options = skiff_options_new();
  skiff_options_set_runtime(options, "fake");
  skiff_options_set_listen(options, "127.0.0.1:0");
  skiff_cluster* cluster = NULL;
  OK(skiff_cluster_open(options, &cluster, &error));
  const char* kubeconfig = skiff_cluster_kubeconfig(cluster);

  skiff_dashboard* dashboard = NULL;
  FAILS(SKIFF_INVALID, "kubeconfig", skiff_dashboard_open(NULL, NULL, &dashboard, &error));
  FAILS(SKIFF_INVALID, "kubeconfig", skiff_dashboard_open("\xff", NULL, &dashboard, &error));
  FAILS(SKIFF_INVALID, "listen", skiff_dashboard_open(kubeconfig, "\xff", &dashboard, &error));
  FAILS(SKIFF_INVALID, "HOST:PORT", skiff_dashboard_open(kubeconfig, "", &dashboard, &error));
  FAILS(SKIFF_INVALID, "dashboard", skiff_dashboard_open(kubeconfig, NULL, NULL, &error));
  OK(skiff_dashboard_open(kubeconfig, NULL, &dashboard, &error));

  char* first = NULL;
  char* second = NULL;
  FAILS(SKIFF_INVALID, "dashboard", skiff_dashboard_login_link(NULL, &first, &error));
  FAILS(SKIFF_INVALID, "link", skiff_dashboard_login_link(dashboard, NULL, &error));
  OK(skiff_dashboard_login_link(dashboard, &first, &error));
  OK(skiff_cluster_close(&cluster, 1, &error));
  OK(skiff_dashboard_login_link(dashboard, &second, &error));
  REQUIRE(first != NULL && second != NULL);
  CHECK(strstr(first, "http://127.0.0.1:") == first);
  CHECK(strcmp(first, second) != 0);

  skiff_dashboard_free(&dashboard);
  CHECK(dashboard == NULL);
  skiff_dashboard_free(&dashboard);
  skiff_dashboard_free(NULL);
  skiff_string_free(first);
  skiff_string_free(second);
  skiff_options_free(&options);
}
