// Matches Services and pods without reading all those of a namespace. Each of the two indexes is
// built on first use, so pods are not indexed while no Service has a selector.
//
// Threads: the informers'.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "client/informer.h"

namespace skiff::controllers {

class SelectionIndex {
 public:
  // Call before the informers start, and before adding a handler that reads the index.
  static std::shared_ptr<SelectionIndex> Follow(client::Informer& services, client::Informer& pods);
  SelectionIndex(const client::Informer* services, const client::Informer* pods);

  // Returns the pods that the Service selects, in key order.
  std::vector<api::ObjectPtr> PodsOf(const api::Object& service);
  // Returns the keys of the Services that select the pod, in order.
  std::set<std::string> ServicesOf(const api::Object& pod);

 private:
  // The keys of one informer's objects by terms, each a namespace and a label.
  class Terms {
   public:
    using TermsOf = std::vector<std::string> (*)(const api::Object& object);

    Terms(const client::Informer* informer, TermsOf terms_of)
        : informer_(informer), terms_of_(terms_of) {}
    void OnChange(const api::ObjectPtr& before, const api::ObjectPtr& now);
    // Returns null if no object has the term.
    const std::set<std::string>* Find(const std::string& term);
    api::ObjectPtr Get(const std::string& key) const { return informer_->Get(key); }

   private:
    const client::Informer* const informer_;
    const TermsOf terms_of_;
    absl::flat_hash_map<std::string, std::set<std::string>> keys_;
    bool built_ = false;
  };

  Terms services_;  // By one entry of the selector.
  Terms pods_;      // By each label.
};

}  // namespace skiff::controllers
