// Taints of devices, the rules that apply them, and the tolerations of requests.
#include "api/validation/device_parts.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

constexpr int kMaxTaintsOrTolerations = 16;
constexpr int kMaxRuleConditions = 8;

void CheckDeviceTaint(const resourcev1::DeviceTaint& taint, const Path& path, ErrorList* errors) {
  errors->InvalidEach(path / "key", taint.key(), CheckQualifiedName(taint.key()));
  errors->InvalidEach(path / "value", taint.value(), CheckLabelValue(taint.value()));
  errors->OneOfRequired(path / "effect", taint.effect(), {"NoExecute", "NoSchedule", "None"});
}

void CheckDeviceToleration(const resourcev1::DeviceToleration& toleration, const Path& path,
                           ErrorList* errors) {
  if (!toleration.key().empty()) {
    errors->InvalidEach(path / "key", toleration.key(), CheckQualifiedName(toleration.key()));
  }
  errors->OneOfRequired(path / "operator", toleration.operator_(), {"Equal", "Exists"});
  if (toleration.operator_() == "Equal") {
    errors->InvalidEach(path / "value", toleration.value(), CheckLabelValue(toleration.value()));
  } else if (toleration.operator_() == "Exists" && !toleration.value().empty()) {
    errors->Invalid(path / "value", toleration.value(), "must be empty for operator `Exists`");
  }
  if (!toleration.effect().empty()) {
    errors->OneOf(path / "effect", toleration.effect(), {"NoExecute", "NoSchedule", "None"});
  }
}

}  // namespace

void CheckDeviceTaints(const resourcev1::Device& device, const Path& path, ErrorList* errors) {
  CheckEach(device.taints(), kMaxTaintsOrTolerations, path / "taints", errors,
            [&](const auto& taint, const Path& at) { CheckDeviceTaint(taint, at, errors); });
}

void CheckDeviceTolerations(
    const google::protobuf::RepeatedPtrField<resourcev1::DeviceToleration>& tolerations,
    const Path& path, ErrorList* errors) {
  CheckEach(tolerations, kMaxTaintsOrTolerations, path, errors,
            [&](const auto& one, const Path& at) { CheckDeviceToleration(one, at, errors); });
}

void CheckDeviceTaintRule(const resourcev1::DeviceTaintRule& rule, ErrorList* errors) {
  const resourcev1::DeviceTaintSelector& selector = rule.spec().device_selector();
  const Path path("spec.deviceSelector");
  if (selector.has_driver()) CheckDriverName(selector.driver(), path / "driver", errors);
  if (selector.has_pool()) CheckPoolName(selector.pool(), path / "pool", errors);
  if (selector.has_device()) {
    errors->InvalidEach(path / "device", selector.device(), CheckDns1123Label(selector.device()));
  }
  CheckDeviceTaint(rule.spec().taint(), Path("spec.taint"), errors);
}

void CheckDeviceTaintRuleStatus(const resourcev1::DeviceTaintRule& now,
                                const resourcev1::DeviceTaintRule&, ErrorList* errors) {
  const Path path("status.conditions");
  CheckConditions(now.status().conditions(), path, errors);
  if (now.status().conditions_size() > kMaxRuleConditions) {
    errors->TooMany(path, now.status().conditions_size(), kMaxRuleConditions);
  }
}

}  // namespace skiff::api
