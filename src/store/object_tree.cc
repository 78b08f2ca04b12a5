#include "store/object_tree.h"

#include <cstring>
#include <new>

namespace skiff::store {
namespace {

// Hirai & Yamamoto's proven parameters.
constexpr size_t kDelta = 3;
constexpr size_t kGamma = 2;

}  // namespace

api::ObjectPtr ObjectTree::Get(absl::string_view key) const {
  const Node* node = root_.get();
  while (node != nullptr) {
    node->FetchChildren();
    const int order = key.compare(node->item->key());
    if (order == 0) return node->item->object;
    node = order < 0 ? node->left.get() : node->right.get();
  }
  return nullptr;
}

ObjectTree::ItemPtr ObjectTree::MakeItem(absl::string_view key, api::ObjectPtr object) {
  void* memory = ::operator new(sizeof(Item) + key.size());
  std::memcpy(static_cast<char*>(memory) + sizeof(Item), key.data(), key.size());
  return ItemPtr(new (memory) Item(key.size(), std::move(object)));
}

size_t ObjectTree::SizeOf(const Link& node) { return node == nullptr ? 0 : node->size; }

ObjectTree::Link ObjectTree::Make(const ItemPtr& item, Link left, Link right) {
  return Link(new Node(item, std::move(left), std::move(right)));
}

ObjectTree::Link ObjectTree::Balance(const ItemPtr& item, Link left, Link right, Link spare) {
  const size_t l = SizeOf(left) + 1;
  const size_t r = SizeOf(right) + 1;
  if (kDelta * l < r) {
    const Node& pivot = *right;
    if (SizeOf(pivot.left) + 1 < kGamma * (SizeOf(pivot.right) + 1)) {
      return Make(pivot.item, Make(item, std::move(left), pivot.left), pivot.right);
    }
    const Node& inner = *pivot.left;
    return Make(inner.item, Make(item, std::move(left), inner.left),
                Make(pivot.item, inner.right, pivot.right));
  }
  if (kDelta * r < l) {
    const Node& pivot = *left;
    if (SizeOf(pivot.right) + 1 < kGamma * (SizeOf(pivot.left) + 1)) {
      return Make(pivot.item, pivot.left, Make(item, pivot.right, std::move(right)));
    }
    const Node& inner = *pivot.right;
    return Make(inner.item, Make(pivot.item, pivot.left, inner.left),
                Make(item, inner.right, std::move(right)));
  }
  if (spare == nullptr) return Make(item, std::move(left), std::move(right));
  spare->size = static_cast<uint32_t>(l + r - 1);
  spare->left = std::move(left);
  spare->right = std::move(right);
  return spare;
}

ObjectTree::Link ObjectTree::Build(std::vector<std::pair<std::string, api::ObjectPtr>>& objects,
                                   size_t begin, size_t end) {
  if (begin == end) return nullptr;
  const size_t middle = begin + (end - begin) / 2;
  auto& [key, object] = objects[middle];
  return Make(MakeItem(key, std::move(object)), Build(objects, begin, middle),
              Build(objects, middle + 1, end));
}

ObjectTree ObjectTree::FromSorted(std::vector<std::pair<std::string, api::ObjectPtr>> objects) {
  return ObjectTree(Build(objects, 0, objects.size()));
}

ObjectTree::Link ObjectTree::Insert(Link& place, bool ours, const ItemPtr& item,
                                    api::ObjectPtr* previous) {
  if (place == nullptr) return Make(item, nullptr, nullptr);
  Node& node = *place;
  node.FetchChildren();
  ours = ours && Alone(place);
  const int order = item->key().compare(node.item->key());
  if (order == 0) {
    if (previous != nullptr) *previous = node.item->object;
    if (!ours) return Make(item, node.left, node.right);
    node.item = item;
    return std::move(place);
  }
  Link changed = Insert(order < 0 ? node.left : node.right, ours, item, previous);
  Link& other = order < 0 ? node.right : node.left;
  Link same = ours ? std::move(other) : other;
  if (order > 0) std::swap(changed, same);
  return Balance(node.item, std::move(changed), std::move(same), ours ? std::move(place) : nullptr);
}

ObjectTree::Link ObjectTree::EraseFirst(const Link& node) {
  if (node->left == nullptr) return node->right;
  return Balance(node->item, EraseFirst(node->left), node->right);
}

ObjectTree::Link ObjectTree::Glue(const Link& left, const Link& right) {
  if (left == nullptr) return right;
  if (right == nullptr) return left;
  const Node* first = right.get();
  while (first->left != nullptr) first = first->left.get();
  return Balance(first->item, left, EraseFirst(right));
}

ObjectTree::Link ObjectTree::Erase(const Link& node, absl::string_view key) {
  const int order = key.compare(node->item->key());
  if (order < 0) return Balance(node->item, Erase(node->left, key), node->right);
  if (order > 0) return Balance(node->item, node->left, Erase(node->right, key));
  return Glue(node->left, node->right);
}

ObjectTree ObjectTree::With(absl::string_view key, api::ObjectPtr object,
                            api::ObjectPtr* previous) const& {
  return ObjectTree(*this).With(key, std::move(object), previous);
}

ObjectTree ObjectTree::With(absl::string_view key, api::ObjectPtr object,
                            api::ObjectPtr* previous) && {
  return ObjectTree(Insert(root_, /*ours=*/true, MakeItem(key, std::move(object)), previous));
}

ObjectTree ObjectTree::Without(absl::string_view key) const {
  if (Get(key) == nullptr) return *this;
  return ObjectTree(Erase(root_, key));
}

bool ObjectTree::Visit(const Node* node, absl::string_view from,
                       absl::FunctionRef<bool(absl::string_view, const api::ObjectPtr&)> visit) {
  if (node == nullptr) return true;
  const int order = from.compare(node->item->key());
  if (order < 0 && !Visit(node->left.get(), from, visit)) return false;
  if (order <= 0 && !visit(node->item->key(), node->item->object)) return false;
  return Visit(node->right.get(), from, visit);
}

void ObjectTree::Scan(
    absl::string_view from,
    absl::FunctionRef<bool(absl::string_view key, const api::ObjectPtr& object)> visit) const {
  Visit(root_.get(), from, visit);
}

size_t ObjectTree::Count(absl::string_view prefix) const {
  const auto order = [prefix](const Node& node) {
    return absl::string_view(node.item->key()).substr(0, prefix.size()).compare(prefix);
  };
  const Node* top = root_.get();
  for (int side = 0; top != nullptr && (side = order(*top)) != 0;) {
    top = (side < 0 ? top->right : top->left).get();
  }
  if (top == nullptr) return 0;
  // Below the topmost of them are the others: the last ones to its left, the first ones to its
  // right.
  size_t count = 1;
  for (const Node* node = top->left.get(); node != nullptr;) {
    const bool in = order(*node) == 0;
    if (in) count += 1 + SizeOf(node->right);
    node = (in ? node->left : node->right).get();
  }
  for (const Node* node = top->right.get(); node != nullptr;) {
    const bool in = order(*node) == 0;
    if (in) count += 1 + SizeOf(node->left);
    node = (in ? node->right : node->left).get();
  }
  return count;
}

ObjectTree::Link ObjectTree::SliceOf(const Link& node, absl::string_view prefix, bool from_start,
                                     bool to_end) {
  if (node == nullptr || (from_start && to_end)) return node;
  const int side = node->item->key().substr(0, prefix.size()).compare(prefix);
  if (side != 0) return SliceOf(side < 0 ? node->right : node->left, prefix, from_start, to_end);
  return Make(node->item, SliceOf(node->left, prefix, from_start, true),
              SliceOf(node->right, prefix, true, to_end));
}

ObjectTree ObjectTree::Slice(absl::string_view prefix) const {
  return ObjectTree(SliceOf(root_, prefix, false, false));
}

// The keys of a tree that are yet to be compared: a whole subtree, if there is one, and then the
// item and the right subtree of each of its ancestors to the right.
class ObjectTree::Cursor {
 public:
  explicit Cursor(const Link& root) : subtree_(root.get()) {}

  const Node* subtree() const { return subtree_; }
  size_t subtree_size() const { return subtree_ == nullptr ? 0 : subtree_->size; }
  void SkipSubtree() { subtree_ = nullptr; }
  void EnterSubtree() {
    ancestors_.push_back(subtree_);
    subtree_ = subtree_->left.get();
  }

  // Without a subtree: the next item, or null at the end.
  const Item* item() const { return ancestors_.empty() ? nullptr : ancestors_.back()->item.get(); }
  const api::ObjectPtr& TakeObject() {
    const Node* node = ancestors_.back();
    ancestors_.pop_back();
    subtree_ = node->right.get();
    return node->item->object;
  }

 private:
  const Node* subtree_;
  std::vector<const Node*> ancestors_;
};

void ObjectTree::Compare(
    const ObjectTree& other,
    absl::FunctionRef<void(const api::ObjectPtr& mine, const api::ObjectPtr& theirs)> visit) const {
  const api::ObjectPtr absent;
  Cursor a(root_);
  Cursor b(other.root_);
  while (true) {
    if (a.subtree() != b.subtree()) {
      (a.subtree_size() >= b.subtree_size() ? a : b).EnterSubtree();
      continue;
    }
    a.SkipSubtree();
    b.SkipSubtree();
    if (a.item() == nullptr && b.item() == nullptr) return;
    int order = a.item() == nullptr ? 1 : -1;
    if (a.item() != nullptr && b.item() != nullptr) {
      order = a.item()->key().compare(b.item()->key());
    }
    const api::ObjectPtr& mine = order <= 0 ? a.TakeObject() : absent;
    const api::ObjectPtr& theirs = order >= 0 ? b.TakeObject() : absent;
    if (mine != theirs) visit(mine, theirs);
  }
}

}  // namespace skiff::store
