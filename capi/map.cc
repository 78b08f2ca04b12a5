// `map` as an operation that asks for its items.
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/status.h"
#include "capi/operation.h"
#include "capi/run_options.h"
#include "capi/sources.h"

using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::StepItem;
using skiff::capi::Text;

namespace {

StepItem ItemOfMap(skiff::sdk::MapItem result) {
  StepItem item;
  std::string json = absl::StrCat(R"({"index":)", result.index);
  if (!result.error.empty()) {
    absl::StrAppend(&json, R"(,"error":)", skiff::api::JsonString(result.error));
  }
  if (result.job.ok()) {
    item = skiff::capi::ItemOfReport(*std::move(result.job));
    absl::StrAppend(&json, R"(,"job":)", item.json);
  }
  item.json = json + "}";
  return item;
}

absl::StatusOr<skiff::sdk::MapOperation*> MapThatTakesItems(skiff_operation* map) {
  SKIFF_RETURN_IF_ERROR(Check({Pointer("map", map)}));
  if (map->inherited()) return skiff::InheritedHandleError();
  if (map->end.has_value()) return absl::FailedPreconditionError("the operation has ended");
  if (map->map() == nullptr) {
    return absl::InvalidArgumentError("the argument `map` is not from skiff_map_open");
  }
  map->timer.Raise();
  return map->map();
}

std::string NamespaceOfItems(const skiff_operation* map, const char* name_space) {
  const std::string given = skiff::capi::OrEmpty(name_space);
  return given.empty() ? map->cluster->default_namespace() : given;
}

// `read_item` gets the namespace, and returns the item's options.
template <typename ReadItem>
absl::Status SubmitMapItem(skiff_operation* map, const char* name_space, ReadItem read_item) {
  SKIFF_ASSIGN_OR_RETURN(auto* const items, MapThatTakesItems(map));
  SKIFF_RETURN_IF_ERROR(Check({OptionalText("name_space", name_space)}));
  const std::string chosen = NamespaceOfItems(map, name_space);
  absl::StatusOr<skiff::RunOptions> run = read_item(chosen);
  if (!run.ok()) return items->Skip(run.status());
  run->name_space = chosen;
  return skiff::OnLargeStack([&] {
    map->shared.AddTo(map->cluster.get(), &*run);
    return items->Submit(*std::move(run));
  });
}

}  // namespace

extern "C" {

skiff_code skiff_map_open(skiff_cluster* cluster, size_t max_in_flight, int ordered,
                          skiff_operation** map, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("map", map)}));
    SKIFF_ASSIGN_OR_RETURN(auto* const access, skiff::capi::AccessForOperation(cluster, map));
    const skiff::MapOptions options{max_in_flight, ordered != 0};
    SKIFF_RETURN_IF_ERROR(skiff::sdk::CheckMapOptions(options));
    return skiff::capi::OpenOperation<skiff::sdk::MapItem>(
        cluster, std::make_unique<skiff::sdk::MapOperation>(access, options), ItemOfMap, map);
  });
}

skiff_code skiff_map_submit(skiff_operation* map, const char* name_space, const char* image,
                            const char* const* command, const char* options,
                            const skiff_input* inputs, size_t input_count, skiff_error** error) {
  return Guard(error, [&] {
    return SubmitMapItem(map, name_space, [&](const std::string&) {
      return skiff::capi::ReadRunArguments(image, command, options, inputs, input_count);
    });
  });
}

skiff_code skiff_map_submit_from(skiff_operation* map, const char* name_space, const char* image,
                                 const char* const* command, const char* options,
                                 const skiff_source* sources, size_t source_count,
                                 skiff_progress_fn progress, void* context, skiff_error** error) {
  const auto read_item = [&](const std::string& chosen) -> absl::StatusOr<skiff::RunOptions> {
    SKIFF_ASSIGN_OR_RETURN(skiff::RunOptions run,
                           skiff::capi::ReadRunArguments(image, command, options, nullptr, 0));
    run.name_space = chosen;
    run.progress = skiff::capi::ProgressCallbackOf(progress, context);
    SKIFF_RETURN_IF_ERROR(skiff::capi::AddSources(sources, source_count, &run));
    return run;
  };
  return Guard(error, [&] { return SubmitMapItem(map, name_space, read_item); });
}

skiff_code skiff_map_share(skiff_operation* map, const char* name_space,
                           const skiff_source* sources, size_t source_count,
                           skiff_progress_fn progress, void* context, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(MapThatTakesItems(map).status());
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("name_space", name_space)}));
    skiff::RunOptions run;
    run.name_space = NamespaceOfItems(map, name_space);
    run.progress = skiff::capi::ProgressCallbackOf(progress, context);
    SKIFF_RETURN_IF_ERROR(skiff::capi::AddSources(sources, source_count, &run));
    return skiff::OnLargeStack(
        [&] { return map->shared.Take(map->cluster.get(), std::move(run)); });
  });
}

skiff_code skiff_map_skip(skiff_operation* map, const char* message, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const items, MapThatTakesItems(map));
    SKIFF_RETURN_IF_ERROR(Check({Text("message", message)}));
    if (*message == '\0') return absl::InvalidArgumentError("the argument `message` is empty");
    return items->Skip(absl::InvalidArgumentError(message));
  });
}

skiff_code skiff_map_end_input(skiff_operation* map, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const items, MapThatTakesItems(map));
    items->EndInput();
    return absl::OkStatus();
  });
}

}  // extern "C"
