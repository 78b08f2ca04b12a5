#include "server/membership/datastore.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <optional>

#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/read_file.h"
#include "base/secret_file.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "datadir/store_path.h"
#include "server/control_plane/api_listen.h"
#include "server/control_plane/server_leases.h"
#include "server/membership/members.h"
#include "server/membership/network_settings.h"
#include "server/membership/server_name.h"
#include "store/etcd/etcd_store.h"
#include "store/etcd/setup.h"
#include "worker/nodes/worker_addresses.h"

namespace skiff::server {
namespace {

std::string ServerIdFile(const std::string& home) { return home + "/datastore"; }

absl::StatusOr<store::etcd::Location> LocationOf(const DatastoreOptions& options) {
  return store::etcd::Location::From(
      {options.endpoints, options.ca_file, options.cert_file, options.key_file, options.prefix});
}

absl::StatusOr<std::string> NewClusterSettings(const api::ClusterNetwork& network) {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, MakeAuthority("kubernetes"));
  api::JsonValue out = api::JsonValue::Object();
  out.Member("caCertificate") = api::JsonValue::String(authority.certificate_pem);
  out.Member("caKey") = api::JsonValue::String(authority.key_pem);
  out.Member("network") = api::JsonValue::String(network.Encode());
  return out.ToString();
}

absl::StatusOr<UniqueFd> LockServerDirectory(const std::string& home) {
  const std::string path = home + "/datastore.lock";
  UniqueFd lock(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock.valid()) return ErrnoStatus(errno, path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  return absl::FailedPreconditionError(
      absl::StrCat("data directory ", home, " is in use by another process"));
}

// The address of the API, or if that is every address, the one from which etcd is reached.
std::string DefaultServerIp(const ClusterOptions& options) {
  constexpr char kLoopback[] = "127.0.0.1";
  const absl::StatusOr<ListenAddress> api = ParseListen(options.listen);
  const absl::StatusOr<store::etcd::Location> etcd = LocationOf(options.datastore);
  if (!api.ok() || !etcd.ok()) return kLoopback;  // Errors are reported when these are used.
  if (api->host != "0.0.0.0" && api->host != "::") return api->host;
  return worker::LocalIpTowards(etcd->endpoints[0].address).value_or(kLoopback);
}

}  // namespace

ClusterOptions WithServerDefaults(ClusterOptions options) {
  if (options.datastore.endpoints.empty()) return options;
  MemberOptions member =
      options.member.value_or(MemberOptions{.name = DefaultServerName(options.data_dir)});
  if (member.listen.empty()) member.listen = client::JoinHostPort(DefaultServerIp(options), 0);
  options.member = std::move(member);
  return options;
}

absl::Status CheckNotOfDatastore(const std::string& home) {
  if (access(ServerIdFile(home).c_str(), F_OK) != 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "data directory ", home,
      " belongs to a cluster that is stored in etcd: start it with --datastore, or use another"));
}

absl::StatusOr<std::unique_ptr<Datastore>> Datastore::Join(const ClusterOptions& options,
                                                           const std::string& home,
                                                           const store::SecretKeys& keys) {
  const MemberOptions& member = *options.member;  // NOLINT(bugprone-unchecked-optional-access)
  SKIFF_RETURN_IF_ERROR(CheckMemberName(member.name));
  if (!member.token.empty()) {
    return absl::InvalidArgumentError("a server with a datastore joins without a token");
  }
  if (datadir::HasStore(home)) {
    return absl::FailedPreconditionError(
        absl::StrCat("data directory ", home,
                     " holds an embedded store: use a new directory, and move the objects to etcd "
                     "with `skiff snapshot save` and `skiff snapshot restore --datastore`"));
  }
  std::unique_ptr<Datastore> out(new Datastore());
  out->identity_.name = member.name;
  out->identity_.address = member.advertise.empty() ? member.listen : member.advertise;
  SKIFF_RETURN_IF_ERROR(CheckMemberAddress("the server's address", out->identity_.address));
  out->compaction_interval_ = options.datastore.compaction_interval;
  SKIFF_ASSIGN_OR_RETURN(out->where_, LocationOf(options.datastore));
  SKIFF_ASSIGN_OR_RETURN(out->lock_, LockServerDirectory(home));
  SKIFF_RETURN_IF_ERROR(out->FindCluster(options, home, keys));
  return out;
}

absl::Status Datastore::FindCluster(const ClusterOptions& options, const std::string& home,
                                    const store::SecretKeys& keys) {
  const absl::StatusOr<std::string> known_id = ReadFileContents(ServerIdFile(home));
  std::optional<std::string> new_settings;
  if (absl::IsNotFound(known_id.status())) {
    SKIFF_ASSIGN_OR_RETURN(const api::ClusterNetwork wanted, NetworkOf(options, std::nullopt));
    SKIFF_ASSIGN_OR_RETURN(new_settings, NewClusterSettings(wanted));
  } else {
    SKIFF_RETURN_IF_ERROR(known_id.status());
  }
  absl::Status another = absl::FailedPreconditionError(absl::StrCat(
      "data directory ", home, " belongs to a cluster that is not under ", where_.prefix,
      " in this etcd: check --datastore and --datastore-prefix, or use a new directory"));
  const std::string certificate = home + "/pki/ca.crt";
  const std::string& shared = identity_.authority.certificate_pem;
  // A server that is refused must not have encrypted the cluster with its keys.
  const auto adopt = [&](const store::etcd::ClusterRecord& record) -> absl::Status {
    revision_offset_ = record.revision_offset;
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue settings, api::JsonValue::Parse(record.settings));
    identity_.authority = {settings.TextOf("caCertificate"), settings.TextOf("caKey")};
    if (ReadFileContents(certificate).value_or(shared) != shared) return another;
    SKIFF_ASSIGN_OR_RETURN(const api::ClusterNetwork stored,
                           api::ClusterNetwork::Decode(settings.TextOf("network")));
    SKIFF_ASSIGN_OR_RETURN(network_, NetworkOf(options, stored));
    return absl::OkStatus();
  };
  const absl::Status found =
      store::etcd::PrepareCluster(where_, keys, new_settings, adopt).status();
  SKIFF_RETURN_IF_ERROR(absl::IsNotFound(found) ? another : found);
  SKIFF_RETURN_IF_ERROR(WriteSecretFile(home + "/pki/ca.key", identity_.authority.key_pem));
  SKIFF_RETURN_IF_ERROR(WriteSecretFile(certificate, shared));
  server_id_ = known_id.value_or(Rng::FromSystem().NameSuffix(8));
  return known_id.ok() ? absl::OkStatus() : WriteSecretFile(ServerIdFile(home), server_id_);
}

absl::StatusOr<std::unique_ptr<store::Store>> Datastore::OpenStore(Loop* loop,
                                                                   const store::SecretKeys& keys,
                                                                   Logger logger,
                                                                   Metrics* metrics) const {
  store::etcd::EtcdStoreOptions options;
  options.where = where_;
  options.revision_offset = revision_offset_;
  options.server = absl::StrCat(identity_.name, "_", server_id_);
  options.compaction_interval = compaction_interval_;
  options.servers = PublishedServerAddresses;
  options.store.keys = keys;
  return store::etcd::OpenEtcdStore(std::move(options), loop->uv(), std::move(logger), metrics);
}

absl::StatusOr<SnapshotInfo> RestoreIntoDatastore(const std::string& path,
                                                  const ClusterOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const store::etcd::Location where, LocationOf(options.datastore));
  SKIFF_ASSIGN_OR_RETURN(const store::SecretKeys keys,
                         store::SecretKeys::Load(options.encryption_key_file));
  SKIFF_ASSIGN_OR_RETURN(const api::ClusterNetwork network, NetworkOfSnapshot(path));
  SKIFF_ASSIGN_OR_RETURN(const std::string settings, NewClusterSettings(network));
  SKIFF_ASSIGN_OR_RETURN(const store::SnapshotSummary restored,
                         store::etcd::RestoreCluster(path, where, keys, settings));
  return SnapshotInfo{restored.revision, restored.objects, restored.bytes};
}

}  // namespace skiff::server
