#include "docker/objects/records.h"

#include "base/status.h"
#include "loops/await.h"

namespace skiff::docker {

absl::StatusOr<std::vector<api::ObjectPtr>> CommitRecords(const Context& context,
                                                          std::vector<client::Write> writes) {
  const auto commit = [&](client::Callback<client::WriteResult> done) {
    context.client->Commit(client::By("skiff-docker", std::move(writes)), context.loop,
                           std::move(done));
  };
  SKIFF_ASSIGN_OR_RETURN(client::WriteResult result,
                         Await<client::WriteResult>(context.loop, commit));
  return std::move(result.objects);
}

absl::StatusOr<api::ObjectPtr> CreateRecord(const Context& context, api::MessagePtr object) {
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Create(std::move(object)));
  SKIFF_ASSIGN_OR_RETURN(const auto created, CommitRecords(context, std::move(writes)));
  return created.front();
}

absl::Status DeleteRecord(const Context& context, const api::Object& object) {
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Delete(object));
  const absl::Status status = CommitRecords(context, std::move(writes)).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::StatusOr<std::vector<api::ObjectPtr>> ListRecords(const Context& context,
                                                        const std::string& kind,
                                                        const std::string& label_selector) {
  SKIFF_ASSIGN_OR_RETURN(client::ListResult list,
                         context.objects->List({kind, context.name_space, label_selector, ""}));
  std::erase_if(list.items,
                [](const api::ObjectPtr& each) { return each->meta().has_deletion_timestamp(); });
  return std::move(list.items);
}

absl::StatusOr<api::ObjectPtr> GetLocalNode(const Context& context) {
  return context.objects->Get({"Node", "", context.local_node});
}

void PinToLocalNode(const Context& context, corev1::Pod* pod) {
  corev1::NodeSelector* selector =
      pod->mutable_spec()
          ->mutable_affinity()
          ->mutable_node_affinity()
          ->mutable_required_during_scheduling_ignored_during_execution();
  selector->Clear();
  corev1::NodeSelectorRequirement* name = selector->add_node_selector_terms()->add_match_fields();
  name->set_key("metadata.name");
  name->set_operator_("In");
  name->add_values(context.local_node);
}

Json JsonAnnotation(const metav1::ObjectMeta& meta, const char* key) {
  const auto found = meta.annotations().find(key);
  return found == meta.annotations().end() ? Json() : Json::Parse(found->second).value_or(Json());
}

Json SelectSettings(absl::string_view parent, const Json& object,
                    std::initializer_list<absl::string_view> names) {
  Settings all(object);
  Json selected = Json::Object();
  for (const absl::string_view name : names) selected.Member(name) = all.Raw(name);
  return JsonObject({{parent, std::move(selected)}});
}

Json& ObjectMember(Json* parent, absl::string_view name) {
  Json& member = parent->Member(name);
  if (!member.is_object()) member = Json::Object();
  return member;
}

}  // namespace skiff::docker
