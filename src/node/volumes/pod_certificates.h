// Obtains and renews the certificates of projected podCertificate sources. For each source it
// generates a key, creates a PodCertificateRequest and waits for the signer. At the signer's
// beginRefreshAt it repeats that with a new key. Whenever there is a new result, it has the pod's
// volumes refreshed.
//
// Keys are held only in memory and in the pod's volume. A restarted kubelet therefore requests new
// certificates, and volumes keep the previous ones until then.
//
// Threads: the node's event loop.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/x509.h"
#include "node/pods/node_context.h"
#include "node/volumes/certificate_files.h"

namespace skiff::node {

class PodCertificates {
 public:
  // `pool` generates the keys.
  PodCertificates(const NodeContext& node, WorkPool* pool) : node_(node), pool_(pool) {}

  // Returns the current credential for a PodCertificateReference, or why there is none. The first
  // call for a source begins its request.
  absl::StatusOr<PodCredential> Get(const api::ObjectPtr& pod, const std::string& reference);
  void Forget(const std::string& uid);

 private:
  struct Source;
  using SourcePtr = std::shared_ptr<Source>;

  // Takes the next step that is due, and sets the timer for the one after.
  void Advance(const SourcePtr& source);
  void WakeAt(const SourcePtr& source, absl::Time time);
  void WarnIfLate(Source& source);
  void GenerateKey(const SourcePtr& source);
  void FetchAccount(const SourcePtr& source);
  void CreateRequest(const SourcePtr& source, const std::string& account_uid);
  void RetryLater(const SourcePtr& source, const absl::Status& why);
  void OnRequestChanged(const api::Object& request);
  // Takes over the signer's answer, if the source's request has one or has been deleted.
  void ReadAnswer(Source& source);
  void RefreshVolumes(const Source& source);
  void Warn(const Source& source, absl::string_view reason, const std::string& message);

  const NodeContext& node_;
  WorkPool* const pool_;
  // By pod uid and reference. Callbacks hold weak pointers, so erasing a source cancels its work.
  std::map<std::string, std::map<std::string, SourcePtr>> sources_;
  std::unique_ptr<client::Informer> requests_;  // Null while there are no sources.
};

}  // namespace skiff::node
