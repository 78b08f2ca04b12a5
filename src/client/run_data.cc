#include "client/run_data.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "client/run_protocol.h"

namespace skiff::client {
namespace {

constexpr size_t kSha256HexDigits = 64;
constexpr const char* kDataKindNames[] = {"file", "member", "files"};

// The kubelet creates this path on the host, inside a layer.
bool IsPlainDataPath(const std::string& path) {
  return path.find('\0') == std::string::npos &&
         ("/" + path + "/").find("/../") == std::string::npos;
}

std::optional<DataInput> ParseDataInput(const api::JsonValue& row) {
  const auto* const kind = absl::c_find(kDataKindNames, row.TextOf("kind"));
  if (kind == std::end(kDataKindNames)) return std::nullopt;
  const api::JsonValue* shared = row.Find("shared");
  DataInput input{static_cast<DataInput::Kind>(kind - std::begin(kDataKindNames)),
                  row.TextOf("path"),
                  row.TextOf("blob"),
                  row.TextOf("member"),
                  row.TextOf("job"),
                  row.TextOf("jobUid"),
                  shared != nullptr && shared->boolean()};
  const bool is_member = input.kind == DataInput::Kind::kMember;
  const bool has_source = input.job.empty()
                              ? BlobSize(input.blob).has_value()
                              : is_member && input.blob.empty() && !input.job_uid.empty();
  if (!has_source || is_member == input.member.empty() || !IsPlainDataPath(input.path))
    return std::nullopt;
  return input;
}

std::vector<std::string> BlobsOfAnnotation(const metav1::ObjectMeta& pod) {
  std::vector<std::string> ids;
  if (!HasDataInputs(pod)) return ids;
  for (DataInput& input : DataInputsOf(pod).value_or(std::vector<DataInput>())) {
    if (!input.blob.empty()) ids.push_back(std::move(input.blob));
  }
  return ids;
}

std::vector<std::string> BlobsOfSecret(const corev1::Secret& secret) {
  std::vector<std::string> ids;
  if (!secret.type().starts_with("skiff.dev/")) return ids;
  for (const char* key : {kBlobKey, kOutputsBlobKey, kLogBlobKey}) {
    const auto found = secret.data().find(key);
    if (found != secret.data().end() && BlobSize(found->second)) ids.push_back(found->second);
  }
  return ids;
}

}  // namespace

std::string EncodeDataInputs(const std::vector<DataInput>& inputs) {
  api::JsonValue rows = api::JsonValue::Array();
  for (const DataInput& input : inputs) {
    api::JsonValue& row = rows.items().emplace_back(api::JsonValue::Object());
    row.Member("kind") = api::JsonValue::String(kDataKindNames[static_cast<int>(input.kind)]);
    for (const auto& [key, text] :
         {std::pair("path", &input.path), std::pair("blob", &input.blob),
          std::pair("member", &input.member), std::pair("job", &input.job),
          std::pair("jobUid", &input.job_uid)}) {
      if (!text->empty()) row.Member(key) = api::JsonValue::String(*text);
    }
    if (input.shared) row.Member("shared") = api::JsonValue::Bool(true);
  }
  return rows.ToString();
}

absl::StatusOr<std::vector<DataInput>> DataInputsOf(const metav1::ObjectMeta& pod) {
  std::vector<DataInput> inputs;
  if (!HasDataInputs(pod)) return inputs;
  const auto malformed = [] {
    return absl::InvalidArgumentError(
        absl::StrCat("the annotation ", kRunDataAnnotation, " is not a JSON array of inputs"));
  };
  const auto rows = api::JsonValue::Parse(pod.annotations().at(kRunDataAnnotation));
  if (!rows.ok() || !rows->is_array()) return malformed();
  for (const api::JsonValue& row : rows->items()) {
    std::optional<DataInput> input = ParseDataInput(row);
    if (!input) return malformed();
    inputs.push_back(*std::move(input));
  }
  return inputs;
}

bool HasDataInputs(const metav1::ObjectMeta& pod) {
  if (pod.annotations().empty()) return false;
  const auto found = pod.annotations().find(kRunDataAnnotation);
  return found != pod.annotations().end() && found->second != kNoDataInputs;
}

std::string RunSourceName(absl::string_view job_uid, absl::string_view source_job_uid) {
  return absl::StrCat("run-source-", job_uid, "-", source_job_uid);
}

std::vector<std::string> RunSourceNames(const metav1::ObjectMeta& pod) {
  std::vector<std::string> names;
  const metav1::OwnerReference* job = JobOwnerOf(pod);
  if (job == nullptr) return names;
  for (const DataInput& input : DataInputsOf(pod).value_or(std::vector<DataInput>())) {
    if (!input.job.empty()) names.push_back(RunSourceName(job->uid(), input.job_uid));
  }
  absl::c_sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

std::string BlobId(absl::string_view sha256_hex, int64_t size) {
  return absl::StrCat(sha256_hex, "-", size);
}

std::optional<int64_t> BlobSize(absl::string_view id) {
  int64_t size = 0;
  if (id.find_first_not_of("0123456789abcdef") != kSha256HexDigits ||
      !absl::SimpleAtoi(id.substr(kSha256HexDigits + 1), &size) || size < 0 ||
      id != BlobId(id.substr(0, kSha256HexDigits), size)) {
    return std::nullopt;
  }
  return size;
}

std::vector<std::string> BlobsNamedBy(const api::Object& object) {
  const api::ResourceInfo* const resource = &object.resource();
  if (resource == &api::ResourceOf<corev1::Secret>()) {
    return BlobsOfSecret(object.As<corev1::Secret>());
  }
  if (resource == &api::ResourceOf<batchv1::Job>()) {
    return BlobsOfAnnotation(object.As<batchv1::Job>().spec().template_().metadata());
  }
  if (resource == &api::ResourceOf<corev1::Pod>()) return BlobsOfAnnotation(object.meta());
  return {};
}

}  // namespace skiff::client
