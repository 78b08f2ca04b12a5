#include "controllers/selection_index.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "controllers/service_pods.h"

namespace skiff::controllers {
namespace {

// Returns the terms in order.
std::vector<std::string> LabelTerms(const std::string& name_space,
                                    const google::protobuf::Map<std::string, std::string>& labels) {
  std::vector<std::string> terms;
  terms.reserve(labels.size());
  for (const auto& [name, value] : labels) {
    terms.push_back(absl::StrCat(name_space, "/", name, "=", value));
  }
  std::sort(terms.begin(), terms.end());
  return terms;
}

std::vector<std::string> PodTerms(const api::Object& pod) {
  return LabelTerms(pod.meta().namespace_(), pod.meta().labels());
}

std::vector<std::string> SelectorTerms(const api::Object& object) {
  const auto& service = object.As<corev1::Service>();
  if (!HasPods(service)) return {};
  return LabelTerms(object.meta().namespace_(), service.spec().selector());
}

// A selected pod has every term, so one is enough to find the Service.
std::vector<std::string> FirstSelectorTerm(const api::Object& service) {
  std::vector<std::string> terms = SelectorTerms(service);
  if (!terms.empty()) terms.resize(1);
  return terms;
}

}  // namespace

void SelectionIndex::Terms::OnChange(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (!built_) return;
  const auto had = before != nullptr ? terms_of_(*before) : std::vector<std::string>();
  const auto has = now != nullptr ? terms_of_(*now) : std::vector<std::string>();
  if (had == has) return;
  const std::string key = client::Informer::KeyOf(now != nullptr ? *now : *before);
  for (const std::string& term : had) {
    const auto known = keys_.find(term);
    if (known == keys_.end()) continue;
    known->second.erase(key);
    if (known->second.empty()) keys_.erase(known);
  }
  for (const std::string& term : has) keys_[term].insert(key);
}

const std::set<std::string>* SelectionIndex::Terms::Find(const std::string& term) {
  if (!std::exchange(built_, true)) {
    for (const auto& [key, object] : informer_->objects()) OnChange(nullptr, object);
  }
  const auto known = keys_.find(term);
  return known == keys_.end() ? nullptr : &known->second;
}

SelectionIndex::SelectionIndex(const client::Informer* services, const client::Informer* pods)
    : services_(services, FirstSelectorTerm), pods_(pods, PodTerms) {}

std::shared_ptr<SelectionIndex> SelectionIndex::Follow(client::Informer& services,
                                                       client::Informer& pods) {
  auto index = std::make_shared<SelectionIndex>(&services, &pods);
  services.AddHandler([index](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    index->services_.OnChange(before, now);
  });
  pods.AddHandler([index](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    index->pods_.OnChange(before, now);
  });
  return index;
}

std::vector<api::ObjectPtr> SelectionIndex::PodsOf(const api::Object& service) {
  const std::set<std::string>* fewest = nullptr;
  for (const std::string& term : SelectorTerms(service)) {
    const std::set<std::string>* keys = pods_.Find(term);
    if (keys == nullptr) return {};
    if (fewest == nullptr || keys->size() < fewest->size()) fewest = keys;
  }
  std::vector<api::ObjectPtr> out;
  if (fewest == nullptr) return out;
  for (const std::string& key : *fewest) {
    api::ObjectPtr pod = pods_.Get(key);
    if (Selects(service.As<corev1::Service>(), *pod)) out.push_back(std::move(pod));
  }
  return out;
}

std::set<std::string> SelectionIndex::ServicesOf(const api::Object& pod) {
  std::set<std::string> out;
  for (const std::string& term : PodTerms(pod)) {
    const std::set<std::string>* keys = services_.Find(term);
    if (keys == nullptr) continue;
    for (const std::string& key : *keys) {
      if (Selects(services_.Get(key)->As<corev1::Service>(), pod)) out.insert(key);
    }
  }
  return out;
}

}  // namespace skiff::controllers
