#include "sdk/jobs/job_inputs.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "blobs/blob_readers.h"
#include "client/run_protocol.h"
#include "sdk/files/uploads.h"

namespace skiff::sdk {
namespace {

using DataKind = client::DataInput::Kind;

// Of all files that travel in the Job's Secret.
constexpr int64_t kSecretInputBytes = 64 << 10;
// A larger file is a blob of its own.
constexpr int64_t kPackedFileBytes = 1 << 20;
// An archive takes this much more than the files that fit the Secrets.
constexpr int64_t kArchiveOverheadBytes = 2 << 20;

std::string DescribeInput(const std::optional<std::string>& path) {
  return path ? "the input " + api::JsonString(path->substr(0, 200)) : "stdin";
}

absl::Status InputError(const absl::Status& status, const std::optional<std::string>& path) {
  return Annotate(status, "cannot run a Job: cannot read " + DescribeInput(path));
}

std::string StandInBlob() { return client::BlobId(std::string(64, '0'), 0); }

}  // namespace

JobInputs::JobInputs(ClusterAccess* cluster, const RunOptions& options)
    : cluster_(cluster),
      options_(options),
      name_space_(options.name_space.empty() ? "default" : options.name_space) {}

JobInputs::~JobInputs() {
  if (leases_ != nullptr) leases_->ReleaseAll();
}

absl::StatusOr<RunPlan> JobInputs::Prepare(bool only_checks) {
  SKIFF_ASSIGN_OR_RETURN(const ClusterTraits traits, cluster_->Traits());
  target_ = traits.foreign     ? RunTarget::kKubernetes
            : traits.simulated ? RunTarget::kSimulated
                               : RunTarget::kSkiff;
  planned_.stores_results = traits.knows_blobs;
  for (const auto& [path, content] : options_.files)
    locals_.push_back({path, InputSource(content)});
  if (options_.stdin_data) locals_.push_back({std::nullopt, InputSource(*options_.stdin_data)});
  for (const auto& [path, input] : options_.inputs) {
    if (options_.files.contains(path)) return BadRun(DescribeInput(path), " is given twice");
    SKIFF_RETURN_IF_ERROR(Add(path, input, only_checks));
  }
  if (options_.stdin_input) {
    if (options_.stdin_data) return BadRun("stdin is given twice");
    SKIFF_RETURN_IF_ERROR(Add(std::nullopt, *options_.stdin_input, only_checks));
  }
  if (!planned_.data.empty() && !traits.knows_blobs) {
    return absl::UnimplementedError(
        "cannot run a Job: uploads and other Jobs' outputs need a current Skiff");
  }
  SKIFF_RETURN_IF_ERROR(Distribute());
  return PlanRun(options_, target_, planned_);
}

absl::Status JobInputs::Add(const std::optional<std::string>& path, const Input& input,
                            bool only_checks) {
  if (path) SKIFF_RETURN_IF_ERROR(CleanRunPath("the input", *path).status());
  const auto is_directory = [] { return BadRun("stdin is a directory"); };
  if (input.kind == Input::Kind::kUpload || input.kind == Input::Kind::kJobOutput) {
    auto data = input.kind == Input::Kind::kJobOutput
                    ? InputOfJob(input, path.value_or(""))
                    : cluster_->UseObjects([&](Objects& objects) {
                        return InputOfUpload(objects, name_space_, input, path.value_or(""));
                      });
    SKIFF_RETURN_IF_ERROR(InputError(data.status(), path));
    if (!path && data->member == ".") return is_directory();
    planned_.data.push_back(*std::move(data));
    return absl::OkStatus();
  }
  auto source = InputSource::Open(input);
  SKIFF_RETURN_IF_ERROR(InputError(source.status(), path));
  if (!path && source->is_tree()) return is_directory();
  if (only_checks && source->size() == blobs::kUnknownSize) source = InputSource("");
  SKIFF_RETURN_IF_ERROR(InputError(source->Buffer(kSecretInputBytes), path));
  locals_.push_back({path, *std::move(source)});
  return absl::OkStatus();
}

absl::StatusOr<client::DataInput> JobInputs::InputOfJob(const Input& input,
                                                        const std::string& path) const {
  if (!input.name_space.empty() && input.name_space != name_space_) {
    return absl::InvalidArgumentError(absl::StrCat("job/", input.name, " is in namespace ",
                                                   input.name_space, ", not in ", name_space_));
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string clean, CleanRunPath("the output", input.text));
  const std::string member(absl::StripSuffix(clean, "/"));
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr job, cluster_->UseObjects([&](Objects& objects) {
    return objects.Get({"jobs.batch", name_space_, input.name});
  }));
  SKIFF_ASSIGN_OR_RETURN(
      const std::vector<std::string> outputs,
      client::RunOutputPaths(job->As<batchv1::Job>().spec().template_().metadata()));
  const auto has_member = [&member](const std::string& output) {
    if (output == ".") return member.front() != '/';
    return (member + "/").starts_with(absl::StrCat(absl::StripSuffix(output, "/"), "/"));
  };
  if (absl::c_none_of(outputs, has_member)) {
    return absl::InvalidArgumentError(
        absl::StrCat(api::JsonString(member), " is not among the outputs of job/", input.name,
                     ", which are: ", outputs.empty() ? "none" : absl::StrJoin(outputs, ", ")));
  }
  return client::DataInput{DataKind::kMember, path, "", member, input.name, job->meta().uid(),
                           /*shared=*/true};
}

absl::Status JobInputs::PutInSecrets(const Local& local, PlannedInputs* out) {
  auto content = local.source.ReadAll();
  SKIFF_RETURN_IF_ERROR(InputError(content.status(), local.path));
  const absl::string_view kept = contents_.emplace_back(*std::move(content));
  if (!local.path) {
    out->stdin_data = kept;
  } else if (!out->files.emplace(*local.path, kept).second) {
    return BadRun(DescribeInput(local.path), " is given twice");
  }
  return absl::OkStatus();
}

absl::Status JobInputs::Distribute() {
  std::vector<const Local*> small;
  std::vector<const Local*> large;
  int64_t small_bytes = 0;
  for (const Local& local : locals_) {
    const bool is_small = !local.source.is_tree() &&
                          local.source.IsAtMost(local.path ? kPackedFileBytes : kSecretInputBytes);
    (is_small ? small : large).push_back(&local);
    if (is_small) small_bytes += local.source.size();
  }
  if (!large.empty() || small_bytes > kSecretInputBytes) {
    const auto store = cluster_->Blobs();
    const absl::StatusOr<bool> all_nodes =
        store.ok() ? (*store)->AllNodesReadBlobs(name_space_) : store.status();
    const bool has_none = absl::IsUnimplemented(all_nodes.status());
    if (!has_none) SKIFF_RETURN_IF_ERROR(Annotate(all_nodes.status(), "cannot run a Job"));
    if (has_none || !*all_nodes || target_ == RunTarget::kSimulated) {
      SKIFF_ASSIGN_OR_RETURN(const bool fits, TrySecretsOnly(/*last_resort=*/has_none));
      if (fits) return absl::OkStatus();
      if (has_none) return InputsTooLarge(target_, all_nodes.status().message());
    }
    store_ = *store;
  }
  for (const Local* local : large) {
    const bool is_tree = local->source.is_tree();
    if (local->path) SKIFF_RETURN_IF_ERROR(CleanRunPath("the input", *local->path).status());
    own_blobs_.emplace_back(local, planned_.data.size());
    planned_.data.push_back({is_tree ? DataKind::kMember : DataKind::kFile,
                             local->path.value_or(""), StandInBlob(), is_tree ? "." : ""});
  }
  for (const Local* local : small) {
    if (small_bytes > kSecretInputBytes && local->path) {
      packed_.push_back(local);
      planned_.packed_paths.push_back(*local->path);
    } else {
      SKIFF_RETURN_IF_ERROR(PutInSecrets(*local, &planned_));
    }
  }
  if (!packed_.empty()) planned_.data.push_back({DataKind::kFiles, "", StandInBlob()});
  return absl::OkStatus();
}

absl::StatusOr<bool> JobInputs::TrySecretsOnly(bool last_resort) {
  PlannedInputs inputs = planned_;
  int64_t left = client::kMaxRunBytes;
  for (Local& local : locals_) {
    SKIFF_RETURN_IF_ERROR(InputError(local.source.Buffer(left), local.path));
    const bool is_tree = local.source.is_tree();
    if (!local.source.IsAtMost(left + (is_tree ? kArchiveOverheadBytes : 0))) return false;
    const size_t before = contents_.size();
    if (is_tree) {
      SKIFF_ASSIGN_OR_RETURN(const bool expanded, ExpandTree(local, last_resort, &inputs));
      if (!expanded) return false;
    } else {
      SKIFF_RETURN_IF_ERROR(PutInSecrets(local, &inputs));
    }
    for (size_t i = before; i < contents_.size(); ++i) left -= std::ssize(contents_[i]);
    if (left < 0 || inputs.files.size() > client::kMaxRunFiles) return false;
  }
  planned_ = std::move(inputs);
  return true;
}

absl::StatusOr<bool> JobInputs::ExpandTree(const Local& tree, bool last_resort,
                                           PlannedInputs* out) {
  auto bytes = tree.source.ReadAll();
  SKIFF_RETURN_IF_ERROR(InputError(bytes.status(), tree.path));
  const std::unique_ptr<blobs::BlobReader> archive = blobs::ReadMemory(*std::move(bytes));
  blobs::ArchiveReader reader(archive.get());
  for (auto previous = blobs::EntryType::kEnd;;) {
    SKIFF_ASSIGN_OR_RETURN(const std::optional<blobs::ArchiveEntry> entry, reader.Next());
    if (!entry) return true;
    const std::string path = absl::StrCat(tree.path.value_or(""), "/", entry->path);
    const bool is_link = entry->type == blobs::EntryType::kLink;
    const bool ends_empty_directory =
        std::exchange(previous, entry->type) == blobs::EntryType::kDirectory &&
        entry->type == blobs::EntryType::kEnd;
    if (!last_resort && (is_link || ends_empty_directory)) return false;
    if (is_link) {
      return BadRun(DescribeInput(path), " is a symbolic link, and this cluster stores no blobs");
    }
    if (entry->type != blobs::EntryType::kFile) continue;
    SKIFF_ASSIGN_OR_RETURN(contents_.emplace_back(), reader.ReadWholeFile());
    if (!out->files.emplace(path, contents_.back()).second) {
      return BadRun(DescribeInput(path), " is given twice");
    }
  }
}

absl::Status JobInputs::PackSmallFiles(blobs::ArchiveWriter* writer) const {
  for (const Local* local : packed_) {
    SKIFF_ASSIGN_OR_RETURN(const std::string path,
                           CleanRunPath("the input", local->path.value_or("")));
    if (writer->only_counts()) {
      SKIFF_RETURN_IF_ERROR(writer->AddFile(path, 0755, local->source.size(),
                                            [](char* /*buffer*/, size_t size) { return size; }));
      continue;
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string content, local->source.ReadAll());
    SKIFF_RETURN_IF_ERROR(writer->AddFile(path, 0755, content));
  }
  return writer->Finish();
}

absl::StatusOr<RunPlan> JobInputs::Upload() {
  leases_ = std::make_unique<blobs::LeaseKeeper>(store_, name_space_);
  ProgressReporter progress(options_.progress);
  blobs::ArchiveWriter counter(nullptr);
  SKIFF_RETURN_IF_ERROR(PackSmallFiles(&counter));
  progress.Expect(packed_.empty() ? 0 : counter.bytes());
  for (const auto& [local, index] : own_blobs_) progress.Expect(local->source.size());
  const auto store = [&](int64_t size, const auto& produce, const std::string& what,
                         client::DataInput* data) -> absl::Status {
    auto blob = StoreBlob(store_.get(), name_space_, size, produce, &progress);
    SKIFF_RETURN_IF_ERROR(Annotate(blob.status(), "cannot run a Job: cannot store " + what));
    data->blob = blob->id;
    // Whatever could be an input in a Secret stays a copy, whose directories can be renamed.
    data->shared = client::BlobSize(blob->id) > client::kMaxRunBytes + kArchiveOverheadBytes;
    return leases_->Add(blob->lease);
  };
  for (const auto& [local, index] : own_blobs_) {
    const InputSource& source = local->source;
    const auto produce = [&source](const blobs::ByteSink& sink) { return source.WriteTo(sink); };
    SKIFF_RETURN_IF_ERROR(
        store(source.size(), produce, DescribeInput(local->path), &planned_.data[index]));
  }
  if (!packed_.empty()) {
    const auto produce = [this](const blobs::ByteSink& sink) {
      blobs::ArchiveWriter writer(sink);
      return PackSmallFiles(&writer);
    };
    SKIFF_RETURN_IF_ERROR(store(counter.bytes(), produce, "the inputs", &planned_.data.back()));
  }
  SKIFF_RETURN_IF_ERROR(progress.Finish());
  SKIFF_RETURN_IF_ERROR(Annotate(leases_->Check(), "cannot run a Job"));
  return PlanRun(options_, target_, planned_);
}

}  // namespace skiff::sdk
