// Sets of nodes as bits, one for each row of the node table. Filters combine them 64 nodes at a
// time. RowSet is dense; RowList stores only the blocks that have a member.
//
// Threads: plain values.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace skiff::scheduler {

using NodeRow = size_t;

// The rows of one block share a machine word.
constexpr size_t kBlockRows = 64;
constexpr uint64_t BitOfRow(NodeRow row) { return uint64_t{1} << (row % kBlockRows); }

struct RowBlock {
  size_t index = 0;
  uint64_t bits = 0;

  // Calls `visit(row)` for each member, in ascending order.
  template <typename Visit>
  void ForEach(Visit visit) const {
    for (uint64_t rest = bits; rest != 0; rest &= rest - 1) {
      visit(index * kBlockRows + static_cast<size_t>(std::countr_zero(rest)));
    }
  }
};

// Sorted by index. No block is empty.
using RowList = std::vector<RowBlock>;

inline void InsertRow(NodeRow row, RowList* list) {
  const size_t index = row / kBlockRows;
  auto at = std::partition_point(list->begin(), list->end(),
                                 [index](const RowBlock& block) { return block.index < index; });
  if (at == list->end() || at->index != index) at = list->insert(at, {index, 0});
  at->bits |= BitOfRow(row);
}

inline void EraseRow(NodeRow row, RowList* list) {
  const size_t index = row / kBlockRows;
  const auto at = std::partition_point(
      list->begin(), list->end(), [index](const RowBlock& block) { return block.index < index; });
  if (at == list->end() || at->index != index) return;
  at->bits &= ~BitOfRow(row);
  if (at->bits == 0) list->erase(at);
}

// Grows as needed. Rows past its end are not members.
class RowSet {
 public:
  size_t blocks() const { return words_.size(); }
  uint64_t bits(size_t block) const { return block < words_.size() ? words_[block] : 0; }
  // Requires block < blocks().
  void KeepBits(size_t block, uint64_t bits) { words_[block] &= bits; }

  bool Contains(NodeRow row) const { return (bits(row / kBlockRows) & BitOfRow(row)) != 0; }
  void Set(NodeRow row, bool member) {
    if (member) {
      Grow(row / kBlockRows + 1);
      words_[row / kBlockRows] |= BitOfRow(row);
    } else if (row / kBlockRows < words_.size()) {
      words_[row / kBlockRows] &= ~BitOfRow(row);
    }
  }
  bool empty() const {
    return std::all_of(words_.begin(), words_.end(), [](uint64_t word) { return word == 0; });
  }
  size_t Count() const {
    size_t count = 0;
    for (const uint64_t word : words_) count += word == 0 ? 0 : std::popcount(word);
    return count;
  }
  bool Intersects(const RowList& list) const {
    return std::any_of(list.begin(), list.end(), [this](const RowBlock& block) {
      return (bits(block.index) & block.bits) != 0;
    });
  }

  // Union.
  void Add(const RowSet& other) {
    Grow(other.blocks());
    const size_t common = other.blocks();
    for (size_t i = 0; i < common; ++i) words_[i] |= other.words_[i];
  }
  void Add(const RowList& list) {
    if (!list.empty()) Grow(list.back().index + 1);
    for (const RowBlock& block : list) words_[block.index] |= block.bits;
  }
  // Intersection.
  void Keep(const RowSet& other) {
    const size_t common = std::min(blocks(), other.blocks());
    for (size_t i = 0; i < common; ++i) words_[i] &= other.words_[i];
    words_.resize(common);
  }
  // Difference.
  void Drop(const RowSet& other) {
    const size_t common = std::min(blocks(), other.blocks());
    for (size_t i = 0; i < common; ++i) words_[i] &= ~other.words_[i];
  }
  void Drop(const RowList& list) {
    for (const RowBlock& block : list) {
      if (block.index < words_.size()) words_[block.index] &= ~block.bits;
    }
  }

  // Calls `visit(row)` for each member, in ascending order. It may remove that row.
  template <typename Visit>
  void ForEach(Visit visit) const {
    for (size_t i = 0; i < words_.size(); ++i) RowBlock{i, words_[i]}.ForEach(visit);
  }
  RowList ToList() const {
    RowList list(words_.size());
    size_t size = 0;
    for (size_t i = 0; i < words_.size(); ++i) {
      list[size] = {i, words_[i]};
      size += words_[i] != 0 ? 1 : 0;
    }
    list.resize(size);
    return list;
  }

  // True if both have the same members and the same length.
  bool IsCopyOf(const RowSet& other) const { return words_ == other.words_; }

 private:
  void Grow(size_t blocks) {
    if (words_.size() < blocks) words_.resize(blocks);
  }

  std::vector<uint64_t> words_;
};

}  // namespace skiff::scheduler
