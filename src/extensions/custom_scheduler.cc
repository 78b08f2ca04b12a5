#include "extensions/custom_scheduler.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/callback.h"
#include "base/status.h"
#include "base/uv_executor.h"

namespace skiff::extensions {
namespace {

using OfferCallback = decltype(CustomScheduler::offer);

Offer PublicOffer(scheduler::ResourceOffer offer) {
  Offer out;
  for (auto& node : offer.nodes) {
    out.nodes.push_back({std::move(node.name), std::move(node.labels), std::move(node.free)});
  }
  for (auto& pod : offer.pods) {
    std::sort(pod.nodes.begin(), pod.nodes.end());
    out.pods.push_back({pod.object->meta().namespace_(),
                        pod.object->meta().name(),
                        *pod.object->Json(),
                        {pod.requests.begin(), pod.requests.end()},
                        std::move(pod.nodes)});
  }
  return out;
}

absl::StatusOr<scheduler::OfferDecision> DecideOffer(const OfferCallback& callback,
                                                     const Offer& offer) {
  const CallbackScope scope;
  SKIFF_ASSIGN_OR_RETURN(OfferReply reply, CallHost([&] { return callback(offer); }));
  if (reply.retry_after && *reply.retry_after <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("retry_after must be positive");
  }
  scheduler::OfferDecision out{{}, std::move(reply.decline_reason), reply.retry_after};
  std::vector<bool> assigned(offer.pods.size());
  for (const auto& [pod, node] : reply.accepted) {
    if (pod >= offer.pods.size() || node >= offer.nodes.size()) {
      return absl::InvalidArgumentError(absl::StrCat("it assigned pod ", pod, " to node ", node,
                                                     ", but the offer has ", offer.pods.size(),
                                                     " pods and ", offer.nodes.size(), " nodes"));
    }
    if (assigned[pod]) {
      return absl::InvalidArgumentError(
          absl::StrCat("it assigned pod ", offer.pods[pod].name, " twice"));
    }
    assigned[pod] = true;
    out.accepted.emplace_back(pod, node);
  }
  return out;
}

absl::Status CheckCustomScheduler(const CustomScheduler& custom, std::set<std::string>* names) {
  const auto invalid = [&custom](absl::string_view why) {
    return absl::InvalidArgumentError(absl::StrCat("scheduler \"", custom.name, "\": ", why));
  };
  const auto is_allowed = [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '.';
  };
  if (custom.name.empty() || !std::all_of(custom.name.begin(), custom.name.end(), is_allowed)) {
    return invalid("the name must consist of lower-case letters, digits, '-' and '.'");
  }
  if (scheduler::IsBuiltInScheduler(custom.name) || !names->insert(custom.name).second) {
    return invalid("another scheduler has this name");
  }
  return custom.offer ? absl::OkStatus() : invalid("the offer callback is missing");
}

}  // namespace

absl::StatusOr<scheduler::SchedulerOptions> MakeSchedulerOptions(const ClusterOptions& options) {
  scheduler::SchedulerOptions out;
  if (options.scheduling_strategy == "binpack") {
    out.default_strategy = scheduler::Strategy::kBinPack;
  } else if (!options.scheduling_strategy.empty() && options.scheduling_strategy != "spread") {
    return absl::InvalidArgumentError(absl::StrCat("option scheduling_strategy: \"",
                                                   options.scheduling_strategy,
                                                   "\" is not one of spread, binpack"));
  }
  std::set<std::string> names;
  for (const CustomScheduler& custom : options.extensions.schedulers) {
    SKIFF_RETURN_IF_ERROR(CheckCustomScheduler(custom, &names));
    const auto callback = std::make_shared<const OfferCallback>(custom.offer);
    const auto thread =
        options.clock == ClockKind::kVirtual ? nullptr : std::make_shared<ThreadPool>(1);
    const auto offer = [callback, thread](scheduler::ResourceOffer resources,
                                          scheduler::ExternalScheduler::Done done) {
      auto decide = [callback, resources = std::move(resources), done = std::move(done)]() mutable {
        done(DecideOffer(*callback, PublicOffer(std::move(resources))));
      };
      if (thread == nullptr) return decide();
      thread->Run(std::move(decide));
    };
    out.external.push_back({custom.name, offer});
  }
  return out;
}

}  // namespace skiff::extensions
