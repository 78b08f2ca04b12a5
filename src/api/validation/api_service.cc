// APIServices: which group and version they are for, and who answers for it.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/api_services.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

void CheckPriority(const Path& path, int value, int most, ErrorList* errors) {
  if (value > 0 && value <= most) return;
  errors->Invalid(path, value, absl::StrCat("must be positive and less than ", most));
}

void CheckLocalService(const apiregistrationv1::APIServiceSpec& spec, ErrorList* errors) {
  if (!spec.ca_bundle().empty()) {
    errors->Invalid(Path("spec.caBundle"), absl::StrCat(spec.ca_bundle().size(), " bytes"),
                    "local APIServices may not have a caBundle");
  }
  if (spec.insecure_skip_tls_verify()) {
    errors->Invalid(Path("spec.insecureSkipTLSVerify"), true,
                    "local APIServices may not have insecureSkipTLSVerify");
  }
}

}  // namespace

void CheckApiService(const apiregistrationv1::APIService& service, ErrorList* errors) {
  const apiregistrationv1::APIServiceSpec& spec = service.spec();
  const std::string wanted = ApiServiceName(spec.group(), spec.version());
  const auto check_name = [&](const char* field, const std::string& name) {
    if (name.empty() || name == wanted || !CheckPathSegment(name).empty()) return;
    errors->Invalid(Path(field), name,
                    absl::StrCat("must be `spec.version+\".\"+spec.group`: ", JsonString(wanted)));
  };
  check_name("metadata.generateName", service.metadata().generate_name());
  check_name("metadata.name", service.metadata().name());
  if (spec.group().empty() && spec.version() != "v1") {
    errors->Required(Path("spec.group"),
                     "only v1 may have an empty group and it better be legacy kube");
  }
  if (!spec.group().empty()) {
    errors->InvalidEach(Path("spec.group"), spec.group(), CheckDns1123Subdomain(spec.group()));
  }
  errors->InvalidEach(Path("spec.version"), spec.version(), CheckDns1035Label(spec.version()));
  CheckPriority(Path("spec.groupPriorityMinimum"), spec.group_priority_minimum(), 20000, errors);
  CheckPriority(Path("spec.versionPriority"), spec.version_priority(), 1000, errors);
  if (!spec.has_service()) return CheckLocalService(spec, errors);
  const Path at("spec.service");
  if (spec.service().namespace_().empty()) errors->Required(at / "namespace");
  if (spec.service().name().empty()) errors->Required(at / "name");
  const std::vector<std::string> faults = CheckPortNumber(spec.service().port());
  if (!faults.empty()) {
    errors->Invalid(at / "port", spec.service().port(),
                    absl::StrCat("port is not valid: ", absl::StrJoin(faults, ", ")));
  }
  if (spec.insecure_skip_tls_verify() && !spec.ca_bundle().empty()) {
    errors->Invalid(Path("spec.insecureSkipTLSVerify"), true,
                    "may not be true if caBundle is present");
  }
}

void CheckApiServiceUpdate(const apiregistrationv1::APIService& now,
                           const apiregistrationv1::APIService&, ErrorList* errors) {
  CheckApiService(now, errors);
}

void CheckApiServiceStatus(const apiregistrationv1::APIService& now,
                           const apiregistrationv1::APIService&, ErrorList* errors) {
  for (int i = 0; i < now.status().conditions_size(); ++i) {
    errors->OneOfRequired(Path("status.conditions")[i] / "status",
                          now.status().conditions(i).status(), {"False", "True", "Unknown"});
  }
}

}  // namespace skiff::api
