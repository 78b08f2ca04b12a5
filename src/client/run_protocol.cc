#include "client/run_protocol.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"

namespace skiff::client {
namespace {

// In base64 this is 1 MiB, which fits a request and a transaction of etcd.
constexpr size_t kRunPartBytes = 768 << 10;

}  // namespace

std::vector<std::string> EncodeBundle(const std::vector<BundleEntry>& entries) {
  api::JsonValue index = api::JsonValue::Array();
  for (const BundleEntry& entry : entries) {
    api::JsonValue& row = index.items().emplace_back(api::JsonValue::Object());
    row.Member("path") = api::JsonValue::String(entry.path);
    if (entry.error.empty()) {
      row.Member("size") = api::JsonValue::Number(static_cast<int64_t>(entry.content.size()));
    } else {
      row.Member("error") = api::JsonValue::String(entry.error);
    }
  }
  std::vector<std::string> parts(1);
  const auto append = [&parts](absl::string_view bytes) {
    while (!bytes.empty()) {
      if (parts.back().size() == kRunPartBytes) parts.emplace_back();
      const size_t count = std::min(bytes.size(), kRunPartBytes - parts.back().size());
      parts.back().append(bytes.data(), count);
      bytes.remove_prefix(count);
    }
  };
  append(index.ToString() + "\n");
  for (const BundleEntry& entry : entries) {
    if (entry.error.empty()) append(entry.content);
  }
  return parts;
}

absl::StatusOr<std::vector<BundleEntry>> DecodeBundle(absl::string_view bundle) {
  const auto damaged = [] { return absl::DataLossError("the stored files are damaged"); };
  const size_t line_end = bundle.find('\n');
  if (line_end == absl::string_view::npos) return damaged();
  const auto index = api::JsonValue::Parse(bundle.substr(0, line_end));
  if (!index.ok() || !index->is_array()) return damaged();
  bundle.remove_prefix(line_end + 1);
  std::vector<BundleEntry> entries;
  for (const api::JsonValue& row : index->items()) {
    size_t size = 0;
    const std::string& error = row.TextOf("error");
    if (error.empty() && (!absl::SimpleAtoi(row.TextOf("size"), &size) || size > bundle.size())) {
      return damaged();
    }
    entries.push_back({row.TextOf("path"), std::string(bundle.substr(0, size)), error});
    bundle.remove_prefix(size);
  }
  if (!bundle.empty()) return damaged();
  return entries;
}

std::string RunInputName(absl::string_view job_uid, int part) {
  return absl::StrCat("run-input-", job_uid, "-", part);
}

std::string RunOutputName(absl::string_view pod_uid, int part) {
  return absl::StrCat("run-output-", pod_uid, "-", part);
}

bool IsRunPod(const metav1::ObjectMeta& pod) {
  return !pod.annotations().empty() && pod.annotations().count(kRunAnnotation) != 0;
}

const metav1::OwnerReference* JobOwnerOf(const metav1::ObjectMeta& pod) {
  for (const metav1::OwnerReference& owner : pod.owner_references()) {
    if (owner.controller() && owner.kind() == "Job" && owner.api_version() == "batch/v1") {
      return &owner;
    }
  }
  return nullptr;
}

std::vector<std::string> RunInputNames(const metav1::ObjectMeta& pod) {
  std::vector<std::string> names;
  const auto found = pod.annotations().find(kRunInputsAnnotation);
  int parts = 0;
  if (found == pod.annotations().end() || !absl::SimpleAtoi(found->second, &parts)) return names;
  const metav1::OwnerReference* job = JobOwnerOf(pod);
  for (int part = 0; job != nullptr && part < std::min(parts, kMaxRunParts); ++part) {
    names.push_back(RunInputName(job->uid(), part));
  }
  return names;
}

absl::StatusOr<std::vector<std::string>> RunOutputPaths(const metav1::ObjectMeta& pod) {
  std::vector<std::string> paths;
  const auto found = pod.annotations().find(kRunOutputsAnnotation);
  if (found == pod.annotations().end()) return paths;
  const auto list = api::JsonValue::Parse(found->second);
  const auto is_path = [](const api::JsonValue& item) {
    return item.is_string() && !item.text().empty();
  };
  if (!list.ok() || !list->is_array() ||
      !std::all_of(list->items().begin(), list->items().end(), is_path)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the annotation ", kRunOutputsAnnotation, " is not a JSON array of paths"));
  }
  for (const api::JsonValue& item : list->items()) paths.push_back(item.text());
  return paths;
}

}  // namespace skiff::client
