#include "dashboard/managed_fields_filter.h"

#include <algorithm>
#include <cstring>

namespace skiff::dashboard {
namespace {

// This cannot occur inside a JSON string, where its quotes would be escaped.
constexpr absl::string_view kManagedFieldsStart = R"(,"managedFields":[)";

}  // namespace

std::string ManagedFieldsFilter::Filter(absl::string_view input) {
  std::string out;
  out.reserve(input.size());
  while (!input.empty()) {
    if (depth_ > 0) {
      Skip(&input);
    } else {
      Copy(&input, &out);
    }
  }
  return out;
}

void ManagedFieldsFilter::Copy(absl::string_view* input, std::string* out) {
  const absl::string_view wanted = kManagedFieldsStart;
  if (matched_ == 0) {
    // Jump to a match, or to the last bytes, where one may begin.
    const void* found = memmem(input->data(), input->size(), wanted.data(), wanted.size());
    const size_t plain = found != nullptr
                             ? static_cast<size_t>(static_cast<const char*>(found) - input->data())
                             : input->size() - std::min(input->size(), wanted.size());
    out->append(input->data(), plain);
    input->remove_prefix(plain);
  }
  if (input->front() == wanted[matched_]) {
    input->remove_prefix(1);
    if (++matched_ < wanted.size()) return;
    depth_ = 1;
  } else if (matched_ > 0) {
    out->append(wanted.data(), matched_);
  } else {
    out->push_back(input->front());
    input->remove_prefix(1);
  }
  matched_ = 0;
}

void ManagedFieldsFilter::Skip(absl::string_view* input) {
  const char* next = input->data();
  const char* const end = next + input->size();
  while (next != end && depth_ > 0) {
    const char byte = *next++;
    if (escaped_) {
      escaped_ = false;
    } else if (byte == '"') {
      in_string_ = !in_string_;
    } else if (in_string_) {
      escaped_ = byte == '\\';
    } else if (byte == '[') {
      ++depth_;
    } else if (byte == ']') {
      --depth_;
    }
  }
  input->remove_prefix(static_cast<size_t>(next - input->data()));
}

}  // namespace skiff::dashboard
