// The built-in IngressClass, and which Ingresses the built-in controller serves. The proxy, the
// status controller and the Node authorizer all decide that here.
//
// Threads: any.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/object.h"
#include "api/storage.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::api {

inline constexpr char kIngressController[] = "skiff.dev/ingress";
inline constexpr char kBuiltInIngressClass[] = "skiff";
inline constexpr char kNginxIngressClass[] = "nginx";
inline constexpr char kNginxAnnotationPrefix[] = "nginx.ingress.kubernetes.io/";
inline constexpr char kDefaultIngressClassAnnotation[] =
    "ingressclass.kubernetes.io/is-default-class";

inline std::unique_ptr<networkingv1::IngressClass> MakeBuiltInIngressClass() {
  auto out = std::make_unique<networkingv1::IngressClass>();
  out->mutable_metadata()->set_name(kBuiltInIngressClass);
  (*out->mutable_metadata()->mutable_annotations())[kDefaultIngressClassAnnotation] = "true";
  out->mutable_spec()->set_controller(kIngressController);
  return out;
}

// `object` may be of any kind.
inline bool IsBuiltInIngressClass(const Object& object) {
  return object.meta().name() == kBuiltInIngressClass &&
         object.message().GetDescriptor() == networkingv1::IngressClass::descriptor() &&
         object.As<networkingv1::IngressClass>().spec().controller() == kIngressController;
}

// The deprecated annotation takes precedence, as the API specifies. Empty: the Ingress has no
// class.
inline std::string IngressClassNameOf(const networkingv1::Ingress& ingress) {
  const std::string name = AnnotationValue(ingress.metadata(), "kubernetes.io/ingress.class");
  return name.empty() ? ingress.spec().ingress_class_name() : name;
}
inline std::string IngressClassNameOf(const Object& ingress) {
  return IngressClassNameOf(ingress.As<networkingv1::Ingress>());
}

// Returns the name of the Secret with the users of an Ingress's basic authentication. Returns the
// empty string if there is none, or if the Secret is in another namespace.
inline std::string BasicAuthSecretOf(const Object& ingress) {
  const auto value = [&](absl::string_view name) {
    const std::string key = absl::StrCat(kNginxAnnotationPrefix, name);
    return std::string(absl::StripAsciiWhitespace(AnnotationValue(ingress.meta(), key)));
  };
  if (value("auth-type") != "basic") return "";
  std::string name(absl::StripPrefix(value("auth-secret"), ingress.meta().namespace_() + "/"));
  const bool valid =
      absl::c_all_of(name, [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '.'; });
  return valid ? name : "";
}

// The controller serves the classes that name it, `skiff` and `nginx` unless an IngressClass gives
// the name to another controller, and Ingresses without a class unless another has a default class.
class ServedIngressClasses {
 public:
  // Call it for every IngressClass.
  void Add(const Object& ingress_class) {
    const std::string& name = ingress_class.meta().name();
    if (ingress_class.As<networkingv1::IngressClass>().spec().controller() == kIngressController) {
      names_.insert(name);
      return;
    }
    names_.erase(name);
    if (AnnotationValue(ingress_class.meta(), kDefaultIngressClassAnnotation) == "true") {
      names_.erase("");
    }
  }

  bool Serves(const Object& ingress) const { return names_.contains(IngressClassNameOf(ingress)); }
  bool Serves(const networkingv1::Ingress& ingress) const {
    return names_.contains(IngressClassNameOf(ingress));
  }

 private:
  std::set<std::string> names_ = {"", kBuiltInIngressClass, kNginxIngressClass};
};

}  // namespace skiff::api
