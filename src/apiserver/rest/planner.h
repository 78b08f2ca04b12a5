// One write, or several that belong together, against one snapshot: checked, completed and turned
// into a store transaction whose preconditions make it void if the snapshot was outdated.
//
//   Planner planner(env, snapshot);
//   SKIFF_RETURN_IF_ERROR(planner.Add(write));
//   store->Commit(planner.TakeTxn(), …);
//
// Threads: one at a time.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/quota_usage.h"
#include "apiserver/rest/strategy.h"
#include "client/client.h"
#include "store/store.h"

namespace skiff::apiserver {

// That there is one of that name already; clients go by the text where it is on its way out.
absl::Status NameIsTaken(const api::Object& object);
// The conflict of a write that names an outdated resourceVersion.
absl::Status Modified(const api::ResourceInfo& resource, const std::string& name);

// Whether what is sent to a path of a pod is for the namespace that the path names.
absl::Status CheckHome(const metav1::ObjectMeta& sent, const client::Write& write);

// What a client wants of the object that it deletes. Nothing meets an empty or impossible wish.
void TakePreconditions(const metav1::Preconditions& wanted, client::Write* write);

class Planner {
 public:
  // `previews`: writes see what the ones before them staged, and the outcomes of a dry run have a
  // preview. A single write that is really made needs neither.
  Planner(Env env, std::shared_ptr<const store::Snapshot> snapshot, bool previews);

  // kNotFound, kAlreadyExists, kAborted (Conflict), kInvalidArgument, kPermissionDenied: as
  // Kubernetes answers; a write that makes no sense at all (of no resource, of an object of another
  // kind, on a path that the resource does not have) is kInvalidArgument. After an error the
  // planner is of no further use, but after AwaitWebhooks() it may be asked what others need.
  absl::Status Add(client::Write write);

  // Whether a stream may be opened to a part of `object`: "exec", with `options`.
  // AwaitWebhooks(): once they have answered it can be told.
  absl::Status Connect(const api::Object& object, const std::string& subresource,
                       google::protobuf::Message* options) const;

  store::Txn TakeTxn();

  // The namespace of a quota that the transaction changes, as others do that are planned at the
  // same time: only one of them will not be void. Empty: there is none.
  const std::string& quota_home() const { return quota_home_; }

  // After AwaitWebhooks(): whether it is what comes with a new namespace that they are to be asked
  // about. The namespace itself they have let in, and it can do without.
  bool awaits_parts() const { return awaits_parts_; }

  // What became of each write, in order: where in the transaction's ops its object is, or the
  // object itself where nothing needed to be written. `removed`: it is gone with this transaction.
  struct Outcome {
    int op = -1;
    api::ObjectPtr unchanged;
    api::ObjectPtr preview;  // What would be stored, without its revision: the answer of a dry run.
                             // Of what is removed, its last state.
    bool removed = false;
    api::ObjectPtr last;  // What is removed, as the write left it; null: as it was.
    const api::ResourceInfo* resource = nullptr;  // As which it was written.
    bool created = false;
  };
  std::vector<Outcome> TakeOutcomes() { return std::move(outcomes_); }

 private:
  // An object that this transaction puts or deletes.
  struct Staged {
    int op = -1;                    // The put in `txn_`; -1 for a deletion.
    mutable api::ObjectPtr object;  // A copy of what is put, made when it is first read.
  };

  // Returns null for a deletion.
  const api::ObjectPtr& Preview(const Staged& staged) const;
  absl::Status Plan(client::Write&& write);
  // What comes in another version than is stored, made over; notes that it was.
  void TakeAsStored(client::Write* write);
  // Sets what `env_` says of the resource that is written.
  absl::Status FindCustom(const client::Write& write);
  absl::Status Create(client::Write&& write);
  absl::Status Update(client::Write&& write);
  absl::Status CreateInstead(client::Write&& write);  // Of what is not there.
  // `object` is what the write makes of `old`.
  absl::Status UpdateMain(const api::ObjectPtr& old, const std::string& key, api::MessagePtr object,
                          const client::Write& write);
  void Warn(const google::protobuf::Message& now, const google::protobuf::Message* old);
  absl::Status UpdateStatus(const api::ObjectPtr& old, const std::string& key,
                            api::MessagePtr object, const client::Write& write);
  // The approval path of a certificate request.
  absl::Status Approve(const api::ObjectPtr& old, const std::string& key, api::MessagePtr object,
                       const client::Write& write);
  absl::Status UpdateScale(const api::ObjectPtr& old, const std::string& key,
                           const client::Write& write);
  absl::Status Finalize(const api::ObjectPtr& old, const std::string& key,
                        const client::Write& write);
  absl::Status Bind(client::Write&& write);
  absl::Status Delete(client::Write&& write);
  // `changed`: the pod with what is to be different in it besides.
  absl::Status DeletePod(const api::ObjectPtr& pod, const std::string& key,
                         const client::Write& write, std::unique_ptr<corev1::Pod> changed);
  absl::Status Evict(client::Write&& write);
  // Answers a TokenRequest; nothing is stored (account_token.cc).
  absl::Status RequestToken(client::Write&& write);
  // Of the budget that counts the pod, if there is one.
  absl::Status SpendBudget(const corev1::Pod& pod);
  // Of the quotas that count the object, what it uses more than `old` (null: it is new).
  // kPermissionDenied: one has not that much left.
  absl::Status SpendQuotas(const api::ResourceInfo& resource, const google::protobuf::Message* old,
                           const google::protobuf::Message& now);
  // Who writes a quota may not have seen all that there is: its status is what is found here.
  void CountIfQuota(google::protobuf::Message* object) const;

  // The served resource of that kind; null if there is none.
  const api::ResourceInfo* FindKind(absl::string_view api_version, absl::string_view kind) const;
  // As clients of the resource see it; see AsServed.
  api::ObjectPtr Served(const api::ResourceInfo& resource, const api::ObjectPtr& object,
                        Conversions* conversions = nullptr) const;
  // Admission, where only a part of `old` is written. `object`: see AdmissionPlugin::all_paths.
  AdmissionRequest PartRequest(const client::Write& write, const api::Object& old) const;
  absl::Status MutatePart(const client::Write& write, const api::Object& old,
                          google::protobuf::Message* object) const;
  absl::Status CheckPart(const client::Write& write, const api::Object& old,
                         const google::protobuf::Message& object) const;

  AdmissionRequest RequestOf(AdmissionRequest::Operation operation,
                             const api::ResourceInfo& resource, const metav1::ObjectMeta& meta,
                             const google::protobuf::Message* old,
                             const std::string& subresource = "") const;
  absl::Status DeleteOther(const api::ObjectPtr& object, const std::string& key,
                           const client::Write& write);
  // The resource as the client calls it.
  const api::ResourceInfo& Asked(const client::Write& write) const;
  // The object as the write's version has it.
  absl::StatusOr<api::ObjectPtr> Present(const client::Write& write, const std::string& key);
  // The same, if it is the one that the write names.
  absl::StatusOr<api::ObjectPtr> Current(const client::Write& write, const std::string& key);
  absl::Status CheckNamespace(const api::ResourceInfo& resource, const std::string& name_space,
                              const std::string& name);
  api::ObjectPtr Find(const std::string& key) const;
  void Scan(const std::string& prefix, absl::FunctionRef<void(const api::ObjectPtr&)> visit) const;
  // Of objects of custom resources.
  const CustomVersion& StoresIn(const std::string& key,
                                const google::protobuf::Message& object) const;
  api::MessagePtr AsStored(const std::string& key, api::MessagePtr object) const;
  // Whether writing what is there already is not for nothing: it comes into today's version.
  bool IsMoved(const std::string& key, const google::protobuf::Message& object) const;
  void Guard(const std::string& key, const api::ObjectPtr& old);
  void Put(const std::string& key, const api::ObjectPtr& old, api::MessagePtr object);
  // `last`: see Outcome.
  void Remove(const std::string& key, const api::ObjectPtr& old, api::MessagePtr last = nullptr);
  // All that is left of the resource that a CustomResourceDefinition makes.
  void RemoveObjectsOf(const api::Object& definition);
  void RemoveEndpoints(const metav1::ObjectMeta& service);
  void KeepAsIs(const api::ObjectPtr& old);
  int AddOp(const std::string& key, const api::ObjectPtr& old, store::Op op);
  void MarkDeleted(const api::ObjectPtr& old, const std::string& key, api::MessagePtr object,
                   int64_t grace_seconds);
  absl::Status Furnish(const std::string& name_space);
  absl::Status AddPart(api::MessagePtr object);
  // `old`: null for a new one.
  void GuardClaims(const google::protobuf::Message& now, const google::protobuf::Message* old);

  Env env_;
  const User* const user_;  // Null: each write's own, see LocalUser.
  const std::shared_ptr<const store::Snapshot> snapshot_;
  const bool previews_;
  const std::function<api::ObjectPtr(const api::ResourceInfo&, absl::string_view,
                                     absl::string_view)>
      find_;
  const std::function<void(const api::ResourceInfo&, absl::string_view,
                           absl::FunctionRef<void(const api::ObjectPtr&)>)>
      list_;
  const std::function<const api::ResourceInfo*(absl::string_view, absl::string_view)> find_kind_;
  store::Txn txn_;
  std::vector<Outcome> outcomes_;
  std::map<std::string, Staged> staged_;
  std::string quota_home_;
  bool awaits_parts_ = false;
  std::map<std::string, int> updates_;  // The op that changes an object that was there before.
};

}  // namespace skiff::apiserver
