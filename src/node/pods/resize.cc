#include "node/pods/resize.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/containers.h"
#include "api/json_value.h"

namespace skiff::node {
namespace {

constexpr const char* kResizable[] = {"cpu", "memory"};

api::Quantity AmountIn(const api::ResourceAmounts& amounts, const char* name) {
  const auto found = amounts.find(name);
  return found == amounts.end() ? api::Quantity() : found->second;
}

bool Differs(const corev1::ResourceRequirements& a, const corev1::ResourceRequirements& b,
             const char* name) {
  const auto differs = [name](const api::ResourceList& one, const api::ResourceList& other) {
    return one.contains(name) != other.contains(name) ||
           !(AmountIn(api::AmountsOf(one), name) == AmountIn(api::AmountsOf(other), name));
  };
  return differs(a.requests(), b.requests()) || differs(a.limits(), b.limits());
}

// As scheduling compares and speaks of it: thousandths of a cpu, bytes of memory.
int64_t CountOf(const api::ResourceAmounts& amounts, const char* name) {
  const api::Quantity amount = AmountIn(amounts, name);
  return std::string(name) == "cpu" ? amount.MilliValue() : amount.Value();
}

template <typename Test>
bool AnyContainer(const corev1::Pod& pod, const Test& test) {
  const corev1::PodSpec& spec = pod.spec();
  return std::any_of(spec.containers().begin(), spec.containers().end(), test) ||
         std::any_of(spec.init_containers().begin(), spec.init_containers().end(), test);
}

template <typename Containers>
std::string DescribeContainers(const char* list, const Containers& containers) {
  std::string out;
  for (const corev1::Container& container : containers) {
    absl::StrAppend(&out, out.empty() ? "" : ",", "{\"name\":", api::JsonString(container.name()),
                    ",\"resources\":");
    api::EncodeJson(container.resources(), {}, &out);
    absl::StrAppend(&out, "}");
  }
  return out.empty() ? "" : absl::StrCat("\"", list, "\":[", out, "],");
}

}  // namespace

const corev1::ResourceRequirements* ResourcesNow(const corev1::Pod& pod, const PodMemory& memory,
                                                 const std::string& container) {
  const auto given = memory.resize.given.find(container);
  if (given != memory.resize.given.end()) return &given->second;
  const corev1::ContainerStatus* reported = api::FindContainerStatus(pod, container);
  return reported != nullptr && reported->has_resources() ? &reported->resources() : nullptr;
}

bool IsToBeResized(const corev1::Pod& pod, const PodMemory& memory,
                   const corev1::Container& container) {
  // What was made and left as it was asks for nothing else.
  if (pod.metadata().generation() <= 1) return false;
  const corev1::ResourceRequirements* now = ResourcesNow(pod, memory, container.name());
  return now != nullptr &&
         std::any_of(std::begin(kResizable), std::end(kResizable),
                     [&](const char* name) { return Differs(*now, container.resources(), name); });
}

bool IsToBeResized(const corev1::Pod& pod, const PodMemory& memory) {
  return AnyContainer(pod, [&](const corev1::Container& container) {
    return IsToBeResized(pod, memory, container);
  });
}

bool IsBeingResized(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                    const PodMemory& memory) {
  return AnyContainer(pod, [&](const corev1::Container& container) {
    const runtime::ContainerState* now = FindContainer(state, container.name());
    return now != nullptr && now->phase == runtime::ContainerPhase::kRunning &&
           IsToBeResized(pod, memory, container);
  });
}

bool IsRestartedForResize(const corev1::Pod& pod, const PodMemory& memory,
                          const corev1::Container& container) {
  const corev1::ResourceRequirements* now = ResourcesNow(pod, memory, container.name());
  const auto& policies = container.resize_policy();
  return now != nullptr && std::any_of(policies.begin(), policies.end(), [&](const auto& policy) {
           return policy.restart_policy() == "RestartContainer" &&
                  Differs(*now, container.resources(), policy.resource_name().c_str());
         });
}

corev1::PodSpec AllocatedSpec(const corev1::Pod& pod, const PodMemory& memory) {
  corev1::PodSpec out = pod.spec();
  if (!memory.resize.delay) return out;
  for (auto* list : {out.mutable_containers(), out.mutable_init_containers()}) {
    for (corev1::Container& container : *list) {
      const auto* now = ResourcesNow(pod, memory, container.name());
      if (now != nullptr) *container.mutable_resources() = *now;
    }
  }
  return out;
}

std::optional<ResizeDelay> JudgeResize(const corev1::Pod& pod, const api::ResourceAmounts& others,
                                       const api::ResourceAmounts& most) {
  const api::ResourceAmounts wanted = api::PodRequests(pod.spec());
  for (const char* name : {"memory", "cpu"}) {
    if (CountOf(wanted, name) <= CountOf(most, name)) continue;
    return ResizeDelay{"Infeasible", absl::StrCat("Node didn't have enough capacity: ", name,
                                                  ", requested: ", CountOf(wanted, name),
                                                  ", capacity: ", CountOf(most, name))};
  }
  for (const char* name : kResizable) {
    const int64_t used = CountOf(others, name);
    if (CountOf(wanted, name) == 0 || CountOf(wanted, name) + used <= CountOf(most, name)) continue;
    return ResizeDelay{"Deferred", absl::StrCat("Node didn't have enough resource: ", name,
                                                ", requested: ", CountOf(wanted, name), ", used: ",
                                                used, ", capacity: ", CountOf(most, name))};
  }
  return std::nullopt;
}

std::string DescribeResize(const corev1::Pod& pod, const std::string& error) {
  return absl::StrCat("{", DescribeContainers("initContainers", pod.spec().init_containers()),
                      DescribeContainers("containers", pod.spec().containers()),
                      "\"generation\":", pod.metadata().generation(),
                      error.empty() ? "" : absl::StrCat(",\"error\":", api::JsonString(error)),
                      "}");
}

}  // namespace skiff::node
