// The host program's schedulers and the default scheduling strategy.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"

using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::OptionalText;
using skiff::capi::OrEmpty;
using skiff::capi::Pointer;

struct skiff_offer {
  const skiff::Offer* offer;
  skiff::OfferReply reply;
};

namespace {

using Resources = std::map<std::string, int64_t>;

absl::StatusOr<skiff::OfferReply> CallScheduler(skiff_offer_fn decide, void* context,
                                                const skiff::Offer& offered) {
  skiff_offer offer{&offered, {}};
  skiff_error* error = nullptr;
  const skiff_code code = decide(context, &offer, &error);
  const std::unique_ptr<skiff_error> owned(error);
  if (code == SKIFF_OK) return std::move(offer.reply);
  return skiff::capi::StatusOf(
      code, owned == nullptr ? absl::StrCat("it returned code ", code) : owned->message);
}

const skiff::OfferedPod* PodAt(const skiff_offer* offer, size_t pod) {
  return offer == nullptr || pod >= offer->offer->pods.size() ? nullptr : &offer->offer->pods[pod];
}

const skiff::OfferedNode* NodeAt(const skiff_offer* offer, size_t node) {
  if (offer == nullptr || node >= offer->offer->nodes.size()) return nullptr;
  return &offer->offer->nodes[node];
}

int64_t AmountOf(const Resources& resources, const char* name) {
  if (name == nullptr) return 0;
  const auto entry = std::find_if(resources.begin(), resources.end(),
                                  [name](const auto& each) { return each.first == name; });
  return entry == resources.end() ? 0 : entry->second;
}

std::string ResourcesJson(const Resources& resources) {
  return absl::StrJoin(resources, ",", [](std::string* out, const auto& entry) {
    absl::StrAppend(out, skiff::api::JsonString(entry.first), ":", entry.second);
  });
}

std::string OfferJson(const skiff::Offer& offer) {
  using skiff::api::JsonString;
  const auto append_pod = [](std::string* out, const skiff::OfferedPod& pod) {
    absl::StrAppend(out, "{\"pod\":", pod.json, ",\"requests\":{", ResourcesJson(pod.requests),
                    "},\"nodes\":[", absl::StrJoin(pod.nodes, ","), "]}");
  };
  const auto append_label = [](std::string* out, const auto& label) {
    absl::StrAppend(out, JsonString(label.first), ":", JsonString(label.second));
  };
  const auto append_node = [&](std::string* out, const skiff::OfferedNode& node) {
    absl::StrAppend(out, "{\"name\":", JsonString(node.name), ",\"labels\":{",
                    absl::StrJoin(node.labels, ",", append_label), "},\"free\":{",
                    ResourcesJson(node.free), "}}");
  };
  return absl::StrCat("{\"pods\":[", absl::StrJoin(offer.pods, ",", append_pod), "],\"nodes\":[",
                      absl::StrJoin(offer.nodes, ",", append_node), "]}");
}

}  // namespace

extern "C" {

void skiff_options_set_scheduling_strategy(skiff_options* options, const char* strategy) {
  if (options == nullptr) return;
  skiff::capi::Set(options, &options->options.scheduling_strategy, strategy, "");
}

void skiff_options_add_scheduler(skiff_options* options, const char* name, skiff_offer_fn decide,
                                 void* context, skiff_destroy_fn destroy) {
  try {
    const std::shared_ptr<void> held(context, [destroy](void* unused) {
      if (destroy != nullptr) destroy(unused);
    });
    if (options == nullptr) return;
    skiff::CustomScheduler custom{OrEmpty(name), nullptr};
    if (decide != nullptr) {
      custom.offer = [decide, held](const skiff::Offer& offer) {
        return CallScheduler(decide, held.get(), offer);
      };
    }
    options->options.extensions.schedulers.push_back(std::move(custom));
  } catch (const std::bad_alloc&) {
    if (options != nullptr) options->out_of_memory = true;
  }
}

size_t skiff_offer_pod_count(const skiff_offer* offer) {
  return offer == nullptr ? 0 : offer->offer->pods.size();
}

size_t skiff_offer_node_count(const skiff_offer* offer) {
  return offer == nullptr ? 0 : offer->offer->nodes.size();
}

const char* skiff_offer_pod_name(const skiff_offer* offer, size_t pod) {
  return PodAt(offer, pod) == nullptr ? "" : PodAt(offer, pod)->name.c_str();
}

const char* skiff_offer_node_name(const skiff_offer* offer, size_t node) {
  return NodeAt(offer, node) == nullptr ? "" : NodeAt(offer, node)->name.c_str();
}

int64_t skiff_offer_pod_request(const skiff_offer* offer, size_t pod, const char* resource) {
  return PodAt(offer, pod) == nullptr ? 0 : AmountOf(PodAt(offer, pod)->requests, resource);
}

int64_t skiff_offer_node_available(const skiff_offer* offer, size_t node, const char* resource) {
  return NodeAt(offer, node) == nullptr ? 0 : AmountOf(NodeAt(offer, node)->free, resource);
}

int skiff_offer_fits(const skiff_offer* offer, size_t pod, size_t node) {
  const skiff::OfferedPod* offered = PodAt(offer, pod);
  return offered != nullptr && std::ranges::binary_search(offered->nodes, node) ? 1 : 0;
}

skiff_code skiff_offer_json(const skiff_offer* offer, char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("offer", offer), Pointer("json", json)}));
    *json = skiff::capi::CopyOut(OfferJson(*offer->offer));
    return absl::OkStatus();
  });
}

skiff_code skiff_offer_accept(skiff_offer* offer, size_t pod, size_t node, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("offer", offer)}));
    if (PodAt(offer, pod) == nullptr || NodeAt(offer, node) == nullptr) {
      return absl::InvalidArgumentError(absl::StrCat(
          "cannot assign pod ", pod, " to node ", node, ": the offer has ",
          offer->offer->pods.size(), " pods and ", offer->offer->nodes.size(), " nodes"));
    }
    auto& accepted = offer->reply.accepted;
    if (std::ranges::any_of(accepted, [pod](const auto& each) { return each.pod == pod; })) {
      return absl::InvalidArgumentError(
          absl::StrCat("pod ", PodAt(offer, pod)->name, " is assigned already"));
    }
    accepted.push_back({pod, node});
    return absl::OkStatus();
  });
}

skiff_code skiff_offer_decline(skiff_offer* offer, const char* reason, int64_t retry_after_ms,
                               skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("offer", offer), OptionalText("reason", reason)}));
    if (retry_after_ms == 0 || retry_after_ms < -1) {
      return absl::InvalidArgumentError("retry_after_ms must be positive, or -1 for no retry");
    }
    offer->reply.decline_reason = OrEmpty(reason);
    offer->reply.retry_after.reset();
    if (retry_after_ms > 0) offer->reply.retry_after = absl::Milliseconds(retry_after_ms);
    return absl::OkStatus();
  });
}

}  // extern "C"
