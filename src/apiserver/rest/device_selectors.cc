// Whether the expressions by which classes and claims choose devices make sense.
#include "api/validation/field_errors.h"
#include "apiserver/rest/strategy.h"
#include "cel/cel.h"
#include "k8s.io/api/resource/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using Selectors = google::protobuf::RepeatedPtrField<resourcev1::DeviceSelector>;

// What a driver tells of a device: attributes and capacities by the domain that defines them.
const cel::Type& DeviceType() {
  using cel::Kind;
  using cel::Type;
  const auto by_domain = [](const Type& value) {
    return Type::Map(Type(Kind::kString), Type::Map(Type(Kind::kString), value));
  };
  static const auto* const type = new Type(Type::Object(
      "kubernetes.DRADevice", {{"driver", Type(Kind::kString)},
                               {"allowMultipleAllocations", Type(Kind::kBool)},
                               {"attributes", by_domain(Type())},
                               {"capacity", by_domain(Type::Opaque("kubernetes.Quantity"))}}));
  return *type;
}

void CheckSelectors(const Selectors& selectors, const api::Path& path, api::ErrorList* errors) {
  for (int i = 0; i < selectors.size(); ++i) {
    const std::string& expression = selectors[i].cel().expression();
    if (expression.empty()) continue;  // That is said of it already.
    const api::Path at = path[i] / "cel" / "expression";
    const auto program = cel::Program::Compile(expression, {{"device", DeviceType()}});
    if (!program.ok()) {
      errors->Invalid(at, expression, program.status().message());
      continue;
    }
    const cel::Type& result = (*program)->type();
    if (result.kind() == cel::Kind::kBool || result.kind() == cel::Kind::kDyn) continue;
    errors->Invalid(
        at, expression,
        absl::StrCat("must evaluate to bool or the unknown type, not ", result.ToString()));
  }
}

void CheckClaim(const resourcev1::DeviceClaim& claim, const api::Path& path,
                api::ErrorList* errors) {
  for (int i = 0; i < claim.requests_size(); ++i) {
    const resourcev1::DeviceRequest& request = claim.requests(i);
    const api::Path at = (path / "requests")[i];
    CheckSelectors(request.exactly().selectors(), at / "exactly" / "selectors", errors);
    for (int j = 0; j < request.first_available_size(); ++j) {
      CheckSelectors(request.first_available(j).selectors(),
                     (at / "firstAvailable")[j] / "selectors", errors);
    }
  }
}

}  // namespace

std::vector<api::FieldError> CheckDeviceSelectors(const google::protobuf::Message& object) {
  api::ErrorList errors;
  const auto* kind = object.GetDescriptor();
  if (kind == resourcev1::DeviceClass::descriptor()) {
    CheckSelectors(static_cast<const resourcev1::DeviceClass&>(object).spec().selectors(),
                   api::Path("spec.selectors"), &errors);
  } else if (kind == resourcev1::ResourceClaim::descriptor()) {
    CheckClaim(static_cast<const resourcev1::ResourceClaim&>(object).spec().devices(),
               api::Path("spec.devices"), &errors);
  } else if (kind == resourcev1::ResourceClaimTemplate::descriptor()) {
    CheckClaim(
        static_cast<const resourcev1::ResourceClaimTemplate&>(object).spec().spec().devices(),
        api::Path("spec.spec.devices"), &errors);
  }
  return std::move(errors).Take();
}

}  // namespace skiff::apiserver
