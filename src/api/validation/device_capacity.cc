// How devices are divided: the counters that partitions share, and the capacity that several
// allocations of one device consume.
#include "absl/strings/str_cat.h"
#include "api/map_field.h"
#include "api/quantity.h"
#include "api/validation/device_parts.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

constexpr int kMaxCounterSets = 8;
constexpr int kMaxConsumedCounterSets = 2;
constexpr int kMaxValidValues = 10;

// Decoding has rejected malformed quantities.
Quantity CapacityAmount(const QuantityProto& proto) {
  return Quantity::FromProto(proto).value_or(Quantity());
}

void CheckCounters(const std::string& set_name, const Path& name_path,
                   const google::protobuf::Map<std::string, resourcev1::Counter>& counters,
                   const Path& path, ErrorList* errors) {
  if (set_name.empty()) {
    errors->Required(name_path);
  } else {
    errors->InvalidEach(name_path, set_name, CheckDns1123Label(set_name));
  }
  const int count = static_cast<int>(counters.size());
  if (count == 0) return errors->Required(path);
  if (count > kMaxDeviceParts) return errors->TooMany(path, count, kMaxDeviceParts);
  for (const auto* counter : SortedEntries(counters)) {
    errors->InvalidEach(path.Key(counter->first), counter->first,
                        CheckDns1123Label(counter->first));
  }
}

void CheckValidValues(const resourcev1::CapacityRequestPolicy& policy, const Quantity& capacity,
                      const Path& path, ErrorList* errors) {
  const Quantity usual = CapacityAmount(policy.default_());
  std::vector<Quantity> values;
  CheckSet(
      policy.valid_values(), kMaxValidValues, path, errors,
      [&](const QuantityProto& proto, const Path& at) {
        const Quantity value = CapacityAmount(proto);
        if (!values.empty() && values.back() > value) {
          errors->Invalid(at, value.ToString(), "values must be sorted in ascending order");
        }
        if (value > capacity) {
          errors->Invalid(at, value.ToString(),
                          "option is larger than capacity value: " + capacity.ToString());
        }
        values.push_back(value);
      },
      [](const QuantityProto& proto) { return CapacityAmount(proto).ToString(); });
  if (std::ranges::find(values, usual) == values.end()) {
    errors->Invalid(path, usual.ToString(),
                    "default value is not valid according to the requestPolicy");
  }
}

// Whether `distance` is a whole number of steps. Steps are as fine as a thousandth.
bool IsMultipleOfStep(const Quantity& distance, const Quantity& step) {
  const bool whole =
      Quantity::FromInt(step.Value()) == step && Quantity::FromInt(distance.Value()) == distance;
  return whole ? distance.Value() % step.Value() == 0
               : distance.MilliValue() % step.MilliValue() == 0;
}

void CheckRangeStep(const resourcev1::CapacityRequestPolicy& policy, const Quantity& capacity,
                    const Path& path, ErrorList* errors) {
  const resourcev1::CapacityRequestPolicyRange& range = policy.valid_range();
  const Quantity min = CapacityAmount(range.min());
  const Quantity step = CapacityAmount(range.step());
  if (step.Sign() <= 0) return errors->Invalid(path, step.ToString(), "must be greater than zero");
  Quantity first = min;
  first.Add(step);
  if (first > capacity) {
    errors->Invalid(path, step.ToString(),
                    absl::StrCat("one step ", first.ToString(),
                                 " is larger than capacity value: ", capacity.ToString()));
  }
  std::vector<Quantity> values = {CapacityAmount(policy.default_())};
  if (range.has_max()) values.push_back(CapacityAmount(range.max()));
  for (const Quantity& value : values) {
    Quantity distance = value;
    distance.Sub(min);
    if (IsMultipleOfStep(distance, step)) continue;
    errors->Invalid(path, value.ToString(),
                    absl::StrCat("value is not a multiple of a given step (", step.ToString(),
                                 ") from (", min.ToString(), ")"));
  }
}

void CheckValidRange(const resourcev1::CapacityRequestPolicy& policy, const Quantity& capacity,
                     const Path& path, ErrorList* errors) {
  const resourcev1::CapacityRequestPolicyRange& range = policy.valid_range();
  if (!range.has_min())
    return errors->Required(path / "min", "required when validRange is defined");
  const auto reject_if = [&](bool wrong, const char* field, const Quantity& value,
                             const char* problem, const Quantity& bound) {
    if (wrong) errors->Invalid(path / field, value.ToString(), problem + bound.ToString());
  };
  const Quantity usual = CapacityAmount(policy.default_());
  const Quantity min = CapacityAmount(range.min());
  reject_if(min > capacity, "min", min, "min is larger than capacity value: ", capacity);
  reject_if(usual < min, "default", usual, "default is less than min: ", min);
  if (range.has_max()) {
    const Quantity max = CapacityAmount(range.max());
    reject_if(min > max, "max", min, "min is larger than max: ", max);
    reject_if(max > capacity, "max", max, "max is larger than capacity value: ", capacity);
    reject_if(usual > max, "default", usual, "default is more than max: ", max);
  }
  if (range.has_step()) CheckRangeStep(policy, capacity, path / "step", errors);
}

}  // namespace

void CheckSharedCounters(const resourcev1::ResourceSliceSpec& spec, const Path& path,
                         ErrorList* errors) {
  CheckSet(
      spec.shared_counters(), kMaxCounterSets, path / "sharedCounters", errors,
      [&](const resourcev1::CounterSet& set, const Path& at) {
        CheckCounters(set.name(), at / "name", set.counters(), at / "counters", errors);
      },
      [](const resourcev1::CounterSet& set) { return set.name(); });
}

void CheckConsumedCounters(const resourcev1::Device& device, const Path& path, ErrorList* errors) {
  CheckSet(
      device.consumes_counters(), kMaxConsumedCounterSets, path / "consumesCounters", errors,
      [&](const resourcev1::DeviceCounterConsumption& use, const Path& at) {
        CheckCounters(use.counter_set(), at / "counterSet", use.counters(), at / "counters",
                      errors);
      },
      [](const resourcev1::DeviceCounterConsumption& use) { return use.counter_set(); });
}

void CheckRequestPolicy(const resourcev1::DeviceCapacity& capacity, bool shareable,
                        const Path& path, ErrorList* errors) {
  if (!capacity.has_request_policy()) return;
  if (!shareable) return errors->Forbidden(path, "allowMultipleAllocations must be true");
  const resourcev1::CapacityRequestPolicy& policy = capacity.request_policy();
  const bool has_values = !policy.valid_values().empty();
  if (!has_values && !policy.has_valid_range()) return;
  if (has_values && policy.has_valid_range()) {
    errors->Forbidden(path,
                      "exactly one policy can be specified, cannot specify \"validValues\" and "
                      "\"validRange\" at the same time");
  } else if (!policy.has_default_()) {
    errors->Required(path / "default", has_values ? "required when validValues is defined"
                                                  : "required when validRange is defined");
  } else if (has_values) {
    CheckValidValues(policy, CapacityAmount(capacity.value()), path / "validValues", errors);
  } else {
    CheckValidRange(policy, CapacityAmount(capacity.value()), path / "validRange", errors);
  }
}

}  // namespace skiff::api
