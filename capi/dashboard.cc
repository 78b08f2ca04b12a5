#include "skiff/dashboard.h"

#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "capi/internal.h"

struct skiff_dashboard {
  std::unique_ptr<skiff::Dashboard> dashboard;
};

extern "C" {

skiff_code skiff_dashboard_open(const char* kubeconfig, const char* listen,
                                skiff_dashboard** dashboard, skiff_error** error) {
  using skiff::capi::Pointer;
  using skiff::capi::Text;
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    skiff::DashboardOptions options;
    if (listen != nullptr) options.listen = listen;
    SKIFF_RETURN_IF_ERROR(
        skiff::capi::Check({Text("kubeconfig", kubeconfig), Text("listen", options.listen.c_str()),
                            Pointer("dashboard", dashboard)}));
    options.kubeconfig = kubeconfig;
    auto handle = std::make_unique<skiff_dashboard>();
    SKIFF_ASSIGN_OR_RETURN(handle->dashboard, skiff::Dashboard::Open(std::move(options)));
    *dashboard = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_dashboard_login_link(skiff_dashboard* dashboard, char** link,
                                      skiff_error** error) {
  using skiff::capi::Pointer;
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        skiff::capi::Check({Pointer("dashboard", dashboard), Pointer("link", link)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string made, dashboard->dashboard->NewLoginLink());
    *link = skiff::capi::CopyOut(made);
    return absl::OkStatus();
  });
}

void skiff_dashboard_free(skiff_dashboard** dashboard) {
  if (dashboard != nullptr) delete std::exchange(*dashboard, nullptr);
}

}  // extern "C"
