#include "apiserver/openapi/descriptions.h"

#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/feature_gates.h"

namespace skiff::apiserver {
namespace {

struct Group {
  const char* package;
  const char* texts;
};

// clang-format off
constexpr Group kGroups[] = {
    {"k8s.io.api.admissionregistration.v1",
#include "apiserver/openapi/descriptions/admissionregistration.v1.inc"
    },
    {"k8s.io.api.apps.v1",
#include "apiserver/openapi/descriptions/apps.v1.inc"
    },
    {"k8s.io.api.authentication.v1",
#include "apiserver/openapi/descriptions/authentication.v1.inc"
    },
    {"k8s.io.api.authorization.v1",
#include "apiserver/openapi/descriptions/authorization.v1.inc"
    },
    {"k8s.io.api.autoscaling.v1",
#include "apiserver/openapi/descriptions/autoscaling.v1.inc"
    },
    {"k8s.io.api.autoscaling.v2",
#include "apiserver/openapi/descriptions/autoscaling.v2.inc"
    },
    {"k8s.io.api.batch.v1",
#include "apiserver/openapi/descriptions/batch.v1.inc"
    },
    {"k8s.io.api.certificates.v1",
#include "apiserver/openapi/descriptions/certificates.v1.inc"
    },
    {"k8s.io.api.coordination.v1",
#include "apiserver/openapi/descriptions/coordination.v1.inc"
    },
    {"k8s.io.api.core.v1",
#include "apiserver/openapi/descriptions/core.v1.inc"
    },
    {"k8s.io.api.discovery.v1",
#include "apiserver/openapi/descriptions/discovery.v1.inc"
    },
    {"k8s.io.api.events.v1",
#include "apiserver/openapi/descriptions/events.v1.inc"
    },
    {"k8s.io.api.flowcontrol.v1",
#include "apiserver/openapi/descriptions/flowcontrol.v1.inc"
    },
    {"k8s.io.api.networking.v1",
#include "apiserver/openapi/descriptions/networking.v1.inc"
    },
    {"k8s.io.api.node.v1",
#include "apiserver/openapi/descriptions/node.v1.inc"
    },
    {"k8s.io.api.policy.v1",
#include "apiserver/openapi/descriptions/policy.v1.inc"
    },
    {"k8s.io.api.rbac.v1",
#include "apiserver/openapi/descriptions/rbac.v1.inc"
    },
    {"k8s.io.api.resource.v1",
#include "apiserver/openapi/descriptions/resource.v1.inc"
    },
    {"k8s.io.api.scheduling.v1",
#include "apiserver/openapi/descriptions/scheduling.v1.inc"
    },
    {"k8s.io.api.scheduling.v1alpha3",
#include "apiserver/openapi/descriptions/scheduling.v1alpha3.inc"
    },
    {"k8s.io.api.storage.v1",
#include "apiserver/openapi/descriptions/storage.v1.inc"
    },
    {"k8s.io.api.storagemigration.v1",
#include "apiserver/openapi/descriptions/storagemigration.v1.inc"
    },
    {"k8s.io.apiextensions_apiserver.pkg.apis.apiextensions.v1",
#include "apiserver/openapi/descriptions/apiextensions.v1.inc"
    },
    {"k8s.io.apimachinery.pkg.apis.meta.v1",
#include "apiserver/openapi/descriptions/meta.v1.inc"
    },
    {"k8s.io.kube_aggregator.pkg.apis.apiregistration.v1",
#include "apiserver/openapi/descriptions/apiregistration.v1.inc"
    },
};
// clang-format on

// By the full names of messages and fields, as protobuf has them but for a field's own name, which
// is JSON's.
using Texts = absl::flat_hash_map<std::string, absl::string_view>;

Texts ReadTexts() {
  Texts out;
  for (const Group& group : kGroups) {
    std::string message;
    for (absl::string_view line : absl::StrSplit(group.texts, '\n', absl::SkipEmpty())) {
      const bool is_field = absl::ConsumePrefix(&line, "  ");
      const std::pair<absl::string_view, absl::string_view> entry =
          absl::StrSplit(line, absl::MaxSplits("  ", 1));
      if (!is_field) message = absl::StrCat(group.package, ".", entry.first);
      out[is_field ? absl::StrCat(message, ".", entry.first) : message] = entry.second;
    }
  }
  return out;
}

absl::string_view Find(const std::string& name) {
  static const Texts* const texts = new Texts(ReadTexts());
  const auto found = texts->find(name);
  return found == texts->end() ? "" : found->second;
}

}  // namespace

absl::string_view DescriptionOf(const google::protobuf::Descriptor& message) {
  return Find(message.full_name());
}

absl::string_view DescriptionOf(const google::protobuf::FieldDescriptor& field) {
  if (field.json_name() == "metadata") return kMetadataDescription;
  const absl::string_view text =
      Find(absl::StrCat(field.containing_type()->full_name(), ".", field.json_name()));
  if (!text.empty() || !api::IsDisabledField(field)) return text;
  return "Needs a feature gate that is off by default. Skiff accepts it and does not store it.";
}

}  // namespace skiff::apiserver
