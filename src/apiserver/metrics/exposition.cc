#include "apiserver/metrics/exposition.h"

#include <cmath>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace skiff::apiserver {
namespace {

constexpr size_t kMostScrapedSamples = 100'000;

bool TakeExpositionToken(absl::string_view* line, absl::string_view token) {
  *line = absl::StripLeadingAsciiWhitespace(*line);
  return absl::ConsumePrefix(line, token);
}

std::string TakeExpositionName(absl::string_view* line) {
  *line = absl::StripLeadingAsciiWhitespace(*line);
  std::string name;
  while (!line->empty() &&
         (absl::ascii_isalnum(line->front()) || line->front() == '_' || line->front() == ':')) {
    name += line->front();
    line->remove_prefix(1);
  }
  return name;
}

// Reads `a="b",c="d"}`.
bool TakeExpositionLabels(absl::string_view* line, SeriesLabels* labels) {
  while (!TakeExpositionToken(line, "}")) {
    const std::string name = TakeExpositionName(line);
    if (name.empty() || !TakeExpositionToken(line, "=") || !TakeExpositionToken(line, "\"")) {
      return false;
    }
    std::string& value = (*labels)[name];
    while (!absl::ConsumePrefix(line, "\"")) {
      const bool escaped = absl::ConsumePrefix(line, "\\");
      if (line->empty()) return false;
      value += escaped && line->front() == 'n' ? '\n' : line->front();
      line->remove_prefix(1);
    }
    TakeExpositionToken(line, ",");
  }
  return true;
}

}  // namespace

absl::StatusOr<ScrapedMetrics> ParseExposition(absl::string_view text) {
  ScrapedMetrics out;
  size_t samples = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::string name = TakeExpositionName(&line);
    SeriesLabels labels;
    if (name.empty() ||
        (TakeExpositionToken(&line, "{") && !TakeExpositionLabels(&line, &labels))) {
      continue;
    }
    line = absl::StripAsciiWhitespace(line);
    double value = 0;
    if (!absl::SimpleAtod(line.substr(0, line.find_first_of(" \t")), &value)) continue;
    if (!std::isfinite(value)) continue;
    out[name][std::move(labels)] = value;
    if (++samples > kMostScrapedSamples) {
      return absl::ResourceExhaustedError("the response has more than 100,000 samples");
    }
  }
  return out;
}

void AddCounterRates(const ScrapedMetrics& before, absl::Duration elapsed, ScrapedMetrics* now) {
  if (elapsed <= absl::ZeroDuration()) return;
  for (const auto& [name, earlier] : before) {
    absl::string_view stem = name;
    const auto current = now->find(name);
    if (!absl::ConsumeSuffix(&stem, "_total") || current == now->end()) continue;
    for (const auto& [labels, value] : current->second) {
      const auto was = earlier.find(labels);
      if (was == earlier.end()) continue;
      const double increase = value >= was->second ? value - was->second : value;
      (*now)[absl::StrCat(stem, "_per_second")].emplace(labels,
                                                        increase / absl::ToDoubleSeconds(elapsed));
    }
  }
}

}  // namespace skiff::apiserver
