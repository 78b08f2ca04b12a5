// Recognizes the values that differ between equivalent runs because they are generated or
// allocated, and replaces each with a placeholder. A placeholder keeps what is not random: an
// address still names its owner, and a reference to a deleted object stays distinct.
//
// Threads: one at a time, except for NameLog::Add.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "store/store.h"

namespace skiff::harness {

// The generated values of the objects of a run. Deleted objects stay, because others may still
// refer to them.
class NameLog {
 public:
  struct Names {
    std::string scope;  // "RESOURCE NAMESPACE/", or "RESOURCE " without a namespace.
    std::string name;
    std::string prefix = {};  // metadata.generateName, if the name was generated from it.
    // The hash or time that a workload controller has appended to its owner's name.
    std::string suffix = {};
    std::map<std::string, std::string> allocated = {};  // {"10.43.0.7", "address"}
  };
  static Names NamesOf(const api::Object& object);

  void Add(const api::Object& object);
  std::map<std::string, Names> ByUid() const;

 private:
  mutable Mutex mutex_;
  std::map<std::string, Names> by_uid_ ABSL_GUARDED_BY(mutex_);
};

// The names that the program makes up itself, such as "worker-3f9a1c". They are learned from the
// keys of two undisturbed runs; a key is a scope and a name.
class RandomNames {
 public:
  // Learns from the shortest key of `first` that differs from a key of `second` only in words that
  // can be random. Returns false if there is nothing new to learn.
  bool Learn(const std::set<std::string>& first, const std::set<std::string>& second);
  std::vector<std::string> RandomWordsOf(const std::string& key) const;
  // The learned keys, with * for each random word.
  std::set<std::string> Patterns() const;
  bool empty() const { return examples_.empty(); }

 private:
  struct Example {
    std::vector<std::string> words;
    std::set<size_t> random;  // Indexes of `words`.
  };
  std::vector<Example> examples_;
  std::set<std::string> fixed_;  // Keys that both runs have.
};

// The generated values of one state of a cluster.
class GeneratedValues {
 public:
  GeneratedValues(const std::vector<api::ObjectPtr>& objects,
                  std::map<std::string, NameLog::Names> logged, const RandomNames& random);

  std::string Replace(const std::string& text) const;
  // Replaces the names and addresses of nodes, if the scheduler had a choice of nodes for a pod.
  std::string ReplaceNodes(std::string text) const;

 private:
  using Aliases = std::map<std::string, std::string>;
  void AddName(const NameLog::Names& names, bool exists, const RandomNames& random);
  void AddNodes(const std::vector<api::ObjectPtr>& objects);
  void AddLatestRevisions(const std::vector<api::ObjectPtr>& objects);
  std::string ReplaceNames(const std::string& text) const;

  Aliases names_;      // Replaced anywhere.
  Aliases allocated_;  // These two are replaced only as whole words.
  Aliases nodes_;
  std::set<std::string> deleted_uids_;
};

}  // namespace skiff::harness
