#include <new>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/status.h"
#include "capi/internal.h"
#include "server/membership/members_json.h"

using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::OrEmpty;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

namespace {

void Tell(const skiff::SnapshotInfo& info, char** summary) {
  if (summary == nullptr) return;
  *summary = skiff::capi::CopyOut(skiff::server::ToJson(info));
}

// A call about one member, by name.
template <typename Call>
skiff_code OnMember(skiff_cluster* cluster, const char* name, skiff_error** error, Call call) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Text("name", name)}));
    return call(*cluster->cluster, name);
  });
}

}  // namespace

absl::Status skiff::capi::CheckMember(const skiff::ClusterOptions& options) {
  if (!options.member) return absl::OkStatus();
  return Check({Text("name", options.member->name.c_str()),
                Text("listen", options.member->listen.c_str()),
                Text("advertise", options.member->advertise.c_str()),
                Text("token", options.member->token.c_str())});
}

extern "C" {

void skiff_options_set_member(skiff_options* options, const char* name, const char* listen,
                              const char* advertise, const char* token) {
  if (options == nullptr) return;
  try {
    options->options.member.reset();
    if (name == nullptr || *name == '\0') return;
    using skiff::capi::OrEmpty;
    options->options.member =
        skiff::MemberOptions{name, OrEmpty(listen), OrEmpty(advertise), OrEmpty(token)};
  } catch (const std::bad_alloc&) {
    options->out_of_memory = true;
  }
}

void skiff_options_set_datastore(skiff_options* options, const char* endpoints, const char* ca_file,
                                 const char* cert_file, const char* key_file, const char* prefix,
                                 int64_t compaction_ms) {
  if (options == nullptr) return;
  try {
    skiff::DatastoreOptions datastore{absl::StrSplit(OrEmpty(endpoints), ',', absl::SkipEmpty()),
                                      OrEmpty(ca_file), OrEmpty(cert_file), OrEmpty(key_file)};
    if (prefix != nullptr) datastore.prefix = prefix;
    if (compaction_ms >= 0) datastore.compaction_interval = absl::Milliseconds(compaction_ms);
    options->options.datastore = std::move(datastore);
  } catch (const std::bad_alloc&) {
    options->out_of_memory = true;
  }
}

void skiff_options_set_encryption_key_file(skiff_options* options, const char* path) {
  if (options == nullptr) return;
  skiff::capi::Set(options, &options->options.encryption_key_file, path, "");
}

void skiff_options_set_audit(skiff_options* options, const char* policy_file, const char* log_path,
                             int max_megabytes, int max_backups) {
  if (options == nullptr) return;
  skiff::AuditOptions& audit = options->options.audit;
  skiff::capi::Set(options, &audit.policy_file, policy_file, "");
  skiff::capi::Set(options, &audit.log_path, log_path, "");
  audit.max_megabytes = max_megabytes;
  audit.max_backups = max_backups;
}

skiff_code skiff_members(skiff_cluster* cluster, char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const std::vector<skiff::MemberInfo> members,
                           cluster->cluster->Members());
    *json = skiff::capi::CopyOut(skiff::server::ToJson(members));
    return absl::OkStatus();
  });
}

skiff_code skiff_member_add(skiff_cluster* cluster, const char* name, const char* address,
                            char** token, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check(
        {Whole(cluster), Text("name", name), Text("address", address), Pointer("token", token)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string made, cluster->cluster->AddMember(name, address));
    *token = skiff::capi::CopyOut(made);
    return absl::OkStatus();
  });
}

skiff_code skiff_member_promote(skiff_cluster* cluster, const char* name, skiff_error** error) {
  return OnMember(cluster, name, error,
                  [](skiff::Cluster& on, const char* member) { return on.PromoteMember(member); });
}

skiff_code skiff_member_remove(skiff_cluster* cluster, const char* name, skiff_error** error) {
  return OnMember(cluster, name, error,
                  [](skiff::Cluster& on, const char* member) { return on.RemoveMember(member); });
}

skiff_code skiff_member_lead(skiff_cluster* cluster, const char* name, skiff_error** error) {
  return OnMember(cluster, name, error,
                  [](skiff::Cluster& on, const char* member) { return on.LeadMember(member); });
}

skiff_code skiff_snapshot_save(skiff_cluster* cluster, const char* path, char** summary,
                               skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("path", path)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::SnapshotInfo saved, cluster->cluster->SaveSnapshot(path));
    Tell(saved, summary);
    return absl::OkStatus();
  });
}

skiff_code skiff_snapshot_save_offline(const char* data_dir, const char* path, char** summary,
                                       skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("data_dir", data_dir), Pointer("path", path)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::SnapshotInfo saved,
                           skiff::Cluster::SaveOffline(data_dir, path));
    Tell(saved, summary);
    return absl::OkStatus();
  });
}

skiff_code skiff_snapshot_save_offline_with(const skiff_options* options, const char* path,
                                            char** summary, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("options", options), Pointer("path", path)}));
    if (options->out_of_memory) {
      return absl::ResourceExhaustedError("out of memory for the options");
    }
    SKIFF_ASSIGN_OR_RETURN(const skiff::SnapshotInfo saved,
                           skiff::Cluster::SaveOfflineWith(options->options, path));
    Tell(saved, summary);
    return absl::OkStatus();
  });
}

skiff_code skiff_snapshot_restore(const char* path, const skiff_options* options, char** summary,
                                  skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("path", path), Pointer("options", options)}));
    if (options->out_of_memory) {
      return absl::ResourceExhaustedError("out of memory for the options");
    }
    SKIFF_RETURN_IF_ERROR(skiff::capi::CheckMember(options->options));
    SKIFF_ASSIGN_OR_RETURN(const skiff::SnapshotInfo restored,
                           skiff::Cluster::RestoreSnapshotWith(options->options, path));
    Tell(restored, summary);
    return absl::OkStatus();
  });
}

}  // extern "C"
