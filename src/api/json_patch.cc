#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/member_index.h"
#include "api/patch.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr size_t kMaxOperations = 10'000;
constexpr char kTestFailed[] = " failed: test failed";

// What the operations of one patch may cost together: a few bytes can copy copies, or pass the same
// many members again and again.
constexpr size_t kMaxCopiedBytes = 3 << 20;  // As Kubernetes has it.
constexpr size_t kMaxPassed = 20'000'000;
struct Effort {
  size_t copied_bytes = 0;
  size_t passed = 0;  // Members and items on the way to a place, or moved aside there.
};

// 422, for a patch that is well formed but does not fit the document. Kubernetes' message does not
// say why: the cause does.
absl::Status DoesNotApply(size_t operation, absl::string_view why) {
  metav1::Status status;
  status.set_status("Failure");
  status.set_reason("Invalid");
  status.set_code(422);
  status.set_message("the server rejected our request due to an error in our request");
  auto* cause = status.mutable_details()->add_causes();
  cause->set_field(absl::StrCat("[", operation, "]"));
  cause->set_message(std::string(why));
  return FromMetaStatus(status);
}

// A JSON pointer (RFC 6901) taken apart; empty: the document.
using Pointer = std::vector<std::string>;

// None: it names no place. As there, what stands before the first slash is passed over.
std::optional<Pointer> ParsePointer(absl::string_view text) {
  Pointer pointer;
  if (text.empty()) return pointer;
  const size_t slash = text.find('/');
  if (slash == absl::string_view::npos) return std::nullopt;
  for (absl::string_view token : absl::StrSplit(text.substr(slash + 1), '/')) {
    // In this order, so that "~01" becomes "~1" and not "/".
    pointer.push_back(
        absl::StrReplaceAll(absl::StrReplaceAll(token, {{"~1", "/"}}), {{"~0", "~"}}));
  }
  return pointer;
}

// The place of an array that `token` names, from the end where it is negative; `size` itself only
// for adding.
std::optional<size_t> ArrayIndex(absl::string_view token, size_t size, bool adding) {
  const auto places = static_cast<int64_t>(size + (adding ? 1 : 0));
  if (adding && token == "-") return size;
  int64_t index;
  if (token.empty() || absl::ascii_isspace(token.front()) || absl::ascii_isspace(token.back()) ||
      !absl::SimpleAtoi(token, &index)) {
    return std::nullopt;
  }
  if (index < 0 && index >= -places) index += places;
  return index >= 0 && index < places ? std::optional<size_t>(index) : std::nullopt;
}

JsonValue* Child(JsonValue* parent, absl::string_view token, Effort* effort) {
  effort->passed += parent->entries().size();
  if (parent->is_object()) return parent->Find(token);
  if (!parent->is_array()) return nullptr;
  const std::optional<size_t> index = ArrayIndex(token, parent->items().size(), false);
  return index ? &parent->items()[*index] : nullptr;
}

// The object or list that what it names is in, or would be; null if there is none.
JsonValue* Parent(JsonValue* root, const Pointer& pointer, Effort* effort) {
  if (pointer.empty()) return nullptr;
  JsonValue* parent = root;
  for (size_t i = 0; i + 1 < pointer.size() && parent != nullptr; ++i) {
    parent = Child(parent, pointer[i], effort);
  }
  if (parent == nullptr || (!parent->is_object() && !parent->is_array())) return nullptr;
  effort->passed += parent->entries().size();
  return parent;
}

// Counts the bytes of what stands so many levels down. False: some of it would be too deep.
bool Weigh(const JsonValue& value, size_t depth, size_t* bytes) {
  if (depth > kMaxNesting) return false;
  *bytes += value.text().size() + 1;
  for (const JsonValue& item : value.items()) {
    if (!Weigh(item, depth + 1, bytes)) return false;
  }
  for (const auto& [name, member] : value.entries()) {
    *bytes += name.size();
    if (!Weigh(member, depth + 1, bytes)) return false;
  }
  return true;
}

bool Add(JsonValue* root, const Pointer& pointer, JsonValue value, Effort* effort) {
  JsonValue* parent = Parent(root, pointer, effort);
  if (parent == nullptr) return false;
  if (parent->is_object()) {
    parent->Member(pointer.back()) = std::move(value);
    return true;
  }
  auto& items = parent->items();
  const std::optional<size_t> index = ArrayIndex(pointer.back(), items.size(), true);
  if (!index) return false;
  effort->passed += items.size() - *index;
  items.insert(items.begin() + static_cast<ptrdiff_t>(*index), std::move(value));
  return true;
}

bool Remove(JsonValue* root, const Pointer& pointer, Effort* effort) {
  JsonValue* parent = Parent(root, pointer, effort);
  if (parent == nullptr) return false;
  if (parent->is_object()) return parent->Erase(pointer.back());
  auto& items = parent->items();
  const std::optional<size_t> index = ArrayIndex(pointer.back(), items.size(), false);
  if (!index) return false;
  effort->passed += items.size() - *index;
  items.erase(items.begin() + static_cast<ptrdiff_t>(*index));
  return true;
}

// Does as the library that Kubernetes uses, which is more lenient than RFC 6902: `replace` adds a
// member that is not there, what has no "value" has null, and an absent member is as good as null.
class Operation {
 public:
  Operation(const JsonValue& json, size_t index, Effort* effort)
      : json_(json), index_(index), effort_(effort) {}

  absl::Status Apply(JsonValue* root) {
    if (!json_.is_object()) return Malformed("it must be an object");
    SKIFF_ASSIGN_OR_RETURN(op_, Text("op"));
    SKIFF_ASSIGN_OR_RETURN(path_, Text("path"));
    const std::optional<Pointer> path = ParsePointer(path_);
    if (!path) return Missing(path_);
    if (op_ == "add") return Put(*path, Value(), root);
    if (op_ == "replace" || op_ == "test") return AtPlace(*path, root);
    if (op_ == "remove") return Remove(root, *path, effort_) ? absl::OkStatus() : Missing(path_);
    if (op_ == "move" || op_ == "copy") return WithSource(*path, root);
    return DoesNotApply(index_, absl::StrCat("unknown op \"", op_,
                                             "\": must be add, remove, replace, move, copy or "
                                             "test"));
  }

 private:
  JsonValue Value() const {
    const JsonValue* value = json_.Find("value");
    return value == nullptr ? JsonValue() : *value;
  }

  absl::Status AtPlace(const Pointer& path, JsonValue* root) {
    JsonValue* const parent = Parent(root, path, effort_);
    JsonValue* const target = path.empty()        ? root
                              : parent == nullptr ? nullptr
                                                  : Child(parent, path.back(), effort_);
    if (target == nullptr && (parent == nullptr || !parent->is_object())) return Missing(path_);
    JsonValue value = Value();
    if (op_ == "replace") {
      if (!Weigh(value, path.size() + 1, &effort_->passed)) return TooDeep();
      (target == nullptr ? parent->Member(path.back()) : *target) = std::move(value);
      return absl::OkStatus();
    }
    if (target == nullptr ? value.is_null() : *target == value) return absl::OkStatus();
    return DoesNotApply(index_, absl::StrCat("testing value ", path_, kTestFailed));
  }

  absl::Status WithSource(const Pointer& path, JsonValue* root) {
    SKIFF_ASSIGN_OR_RETURN(const std::string from, Text("from"));
    const std::optional<Pointer> source = ParsePointer(from);
    JsonValue* const parent = source ? Parent(root, *source, effort_) : nullptr;
    JsonValue* const found = parent == nullptr ? nullptr : Child(parent, source->back(), effort_);
    if (found == nullptr && (parent == nullptr || parent->is_array() || op_ == "move")) {
      return Missing(from);
    }
    if (op_ == "copy") {
      JsonValue value = found == nullptr ? JsonValue() : *found;
      if (!Weigh(value, path.size() + 1, &effort_->copied_bytes)) return TooDeep();
      if (effort_->copied_bytes > kMaxCopiedBytes) return TooMuch("copies more than 3 MB");
      return Put(path, std::move(value), root);
    }
    JsonValue value = std::move(*found);
    Remove(root, *source, effort_);
    return Put(path, std::move(value), root);
  }

  absl::Status Put(const Pointer& path, JsonValue value, JsonValue* root) const {
    if (!Weigh(value, path.size() + 1, &effort_->passed)) return TooDeep();
    return Add(root, path, std::move(value), effort_) ? absl::OkStatus() : Missing(path_);
  }

  absl::StatusOr<std::string> Text(absl::string_view member) const {
    const JsonValue* value = json_.Find(member);
    if (value == nullptr) return DoesNotApply(index_, absl::StrCat("it has no \"", member, "\""));
    if (!value->is_string()) return Malformed(absl::StrCat("\"", member, "\" must be a string"));
    return value->text();
  }

  absl::Status Malformed(absl::string_view why) const {
    return BadRequest(absl::StrCat("operation ", index_, " of the JSON patch: ", why));
  }

  absl::Status Missing(absl::string_view path) const {
    return DoesNotApply(
        index_, absl::StrCat(op_, " operation does not apply: doc is missing path: \"", path,
                             "\": missing value"));
  }

  absl::Status TooDeep() const { return TooMuch("nests deeper than 200 levels"); }
  absl::Status TooMuch(absl::string_view what) const {
    return DoesNotApply(index_, absl::StrCat(op_, " ", what));
  }

  const JsonValue& json_;
  size_t index_;
  Effort* effort_;
  std::string op_;
  std::string path_;
};

void Merge(JsonValue* target, const JsonValue& patch) {
  if (!patch.is_object()) {
    *target = patch;
    return;
  }
  if (!target->is_object()) *target = JsonValue::Object();
  MemberIndex members(target, patch.entries().size());
  for (const JsonValue::Entry& entry : patch.entries()) {
    if (entry.second.is_null()) {
      members.Erase(entry.first);
    } else {
      Merge(&members.Member(entry.first), entry.second);
    }
  }
}

absl::StatusOr<JsonValue> ParseInput(absl::string_view text, absl::string_view what) {
  absl::StatusOr<JsonValue> value = JsonValue::Parse(text);
  if (!value.ok()) return BadRequest(absl::StrCat(what, ": ", value.status().message()));
  return value;
}

}  // namespace

std::string PatchErrorCause(const absl::Status& status) {
  const metav1::Status whole = ToMetaStatus(status);
  return whole.details().causes().empty() ? whole.message() : whole.details().causes(0).message();
}

bool IsFailedPatchTest(const absl::Status& status) {
  return !status.ok() && absl::EndsWith(PatchErrorCause(status), kTestFailed);
}

absl::StatusOr<std::string> JsonPatch(absl::string_view document, absl::string_view patch) {
  SKIFF_ASSIGN_OR_RETURN(JsonValue root, ParseInput(document, "the object"));
  SKIFF_ASSIGN_OR_RETURN(const JsonValue operations, ParseInput(patch, "the JSON patch"));
  if (!operations.is_array()) {
    return BadRequest("the JSON patch must be a list of operations (RFC 6902)");
  }
  if (operations.items().size() > kMaxOperations) {
    return RequestEntityTooLarge(absl::StrCat("The allowed maximum operations in a JSON patch is ",
                                              kMaxOperations, ", got ", operations.items().size()));
  }
  Effort effort;
  for (size_t i = 0; i < operations.items().size(); ++i) {
    SKIFF_RETURN_IF_ERROR(Operation(operations.items()[i], i, &effort).Apply(&root));
    if (effort.passed > kMaxPassed) {
      return RequestEntityTooLarge("the JSON patch does too much to large lists or objects");
    }
  }
  return root.ToString();
}

absl::StatusOr<std::string> MergePatch(absl::string_view document, absl::string_view patch) {
  SKIFF_ASSIGN_OR_RETURN(JsonValue root, ParseInput(document, "the object"));
  SKIFF_ASSIGN_OR_RETURN(const JsonValue changes, ParseInput(patch, "the merge patch"));
  if (!changes.is_object()) return BadRequest("the merge patch must be a JSON object (RFC 7386)");
  Merge(&root, changes);
  return root.ToString();
}

}  // namespace skiff::api
