// ApiHandler's writes.
#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/managed_fields.h"
#include "api/time.h"
#include "api/yaml_duplicates.h"
#include "apiserver/auth/reviews.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/api_handler.h"
#include "apiserver/http/options.h"
#include "base/status.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "k8s.io/api/policy/v1/generated.pb.h"

namespace skiff::apiserver::http {
namespace {

// Of the body; of any case.
absl::string_view MediaType(const Request& request) {
  const absl::string_view header = request.Header("content-type");
  return absl::StripAsciiWhitespace(header.substr(0, header.find(';')));
}

bool IsOfType(const Request& request, absl::string_view media_type) {
  return absl::EqualsIgnoreCase(MediaType(request), media_type);
}

// A body as JSON, which is the body itself or in `converted`; protobuf is handled before.
absl::StatusOr<absl::string_view> BodyJson(const Request& request, std::string* converted) {
  if (MediaType(request).empty() || IsOfType(request, "application/json")) return request.body;
  if (IsOfType(request, "application/yaml")) {
    auto documents = api::YamlToJson(request.body);
    if (!documents.ok()) return api::BadRequest(documents.status().message());
    if (documents->size() != 1) {
      return api::BadRequest("the YAML body must hold exactly one document");
    }
    *converted = std::move(documents->front());
    return *converted;
  }
  return api::UnsupportedMediaType(absl::StrCat(
      "the body of the request was in an unknown format - accepted media types include: "
      "application/json, application/yaml, application/vnd.kubernetes.protobuf"));
}

// Of a body in YAML, what it says twice, which is no longer among the notes then.
std::vector<std::string> TakeYamlDuplicates(const Request& request,
                                            std::vector<std::string>* notes) {
  const auto is_twice = [](const std::string& note) { return absl::StartsWith(note, "duplicate"); };
  if (!IsOfType(request, "application/yaml") || std::erase_if(*notes, is_twice) == 0) {
    return {};
  }
  return api::YamlDuplicates(request.body);
}

absl::Status CheckType(absl::string_view api_version, absl::string_view kind,
                       absl::string_view want_version, absl::string_view want_kind) {
  if (!kind.empty() && kind != want_kind) {
    return api::BadRequest(absl::StrCat("the kind in the data (", kind,
                                        ") does not match the expected kind (", want_kind, ")"));
  }
  // Evictions have had an older version, which looks the same.
  if (want_version == "policy/v1" && api_version == "policy/v1beta1") return absl::OkStatus();
  // Options come under the version of any group.
  if (!want_version.empty() && !api_version.empty() && api_version != want_version) {
    return api::BadRequest(absl::StrCat("the API version in the data (", api_version,
                                        ") does not match the expected API version (", want_version,
                                        ")"));
  }
  return absl::OkStatus();
}

std::string NotHandled(absl::string_view api_version, absl::string_view kind) {
  const absl::string_view version = api_version.substr(api_version.find('/') + 1);
  return absl::StrCat(kind, " in version \"", version, "\" cannot be handled as a ", kind, ": ");
}

// The body as a message of the type that the endpoint takes. `custom`: of an object of a custom
// resource, its version; else null.
absl::StatusOr<api::MessagePtr> DecodeBody(const Request& request,
                                           const google::protobuf::Message& prototype,
                                           absl::string_view api_version, absl::string_view kind,
                                           FieldValidation validation,
                                           std::vector<std::string>* warnings,
                                           const CustomVersion* custom = nullptr) {
  api::MessagePtr message(prototype.New());
  if (custom == nullptr && IsOfType(request, "application/vnd.kubernetes.protobuf")) {
    const auto envelope = api::OpenEnvelope(request.body);
    if (!envelope.ok()) return api::BadRequest(envelope.status().message());
    SKIFF_RETURN_IF_ERROR(CheckType(envelope->api_version, envelope->kind, api_version, kind));
    const absl::Status decoded = api::DecodeProtobuf(envelope->raw, message.get());
    if (!decoded.ok()) return api::BadRequest(decoded.message());
    return message;
  }
  std::string converted;
  SKIFF_ASSIGN_OR_RETURN(const absl::string_view json, BodyJson(request, &converted));
  api::DecodeNotes notes;
  const absl::Status decoded = api::DecodeJson(json, message.get(), &notes);
  if (!decoded.ok()) {
    // An object of another kind is told so, and not which of its fields this kind does not have.
    const auto type = api::ReadTypeMeta(json);
    if (!type.ok()) return api::BadRequest(type.status().message());
    SKIFF_RETURN_IF_ERROR(CheckType(type->api_version, type->kind, api_version, kind));
    return api::BadRequest(absl::StrCat(NotHandled(api_version, kind), decoded.message()));
  }
  if (custom != nullptr && !notes.type.kind.empty() && notes.type.kind != kind) {
    return api::Invalid(*custom->resource, api::MetaOf(*message)->name(),
                        {{api::FieldError::Kind::kInvalid, "kind", api::JsonString(notes.type.kind),
                          absl::StrCat("must be ", kind)}});
  }
  SKIFF_RETURN_IF_ERROR(CheckType(notes.type.api_version, notes.type.kind, api_version, kind));
  if (custom != nullptr) {
    // Only of built-in kinds does the URL say enough.
    const absl::Status complete = api::CheckComplete(notes.type);
    if (!complete.ok()) return api::BadRequest(complete.message());
    custom->Complete(message.get(), &notes.unknown_or_duplicate);
  }
  std::vector<std::string> faults = std::move(notes.unknown_or_duplicate);
  std::vector<std::string> twice = TakeYamlDuplicates(request, &faults);
  if (validation == FieldValidation::kStrict && !(faults.empty() && twice.empty())) {
    if (!twice.empty()) {
      faults.insert(faults.begin(),
                    absl::StrCat("yaml: unmarshal errors:\n  ", absl::StrJoin(twice, "\n  ")));
    }
    return api::BadRequest(absl::StrCat(NotHandled(api_version, kind),
                                        "strict decoding error: ", absl::StrJoin(faults, ", ")));
  }
  if (validation == FieldValidation::kWarn) {
    *warnings = std::move(twice);
    absl::c_move(faults, std::back_inserter(*warnings));
  }
  return message;
}

bool IsApply(const Request& request) { return IsOfType(request, "application/apply-patch+yaml"); }

metav1::Status Success(int code) {
  metav1::Status out;
  out.mutable_metadata();
  out.set_status("Success");
  out.set_code(code);
  return out;
}

// Kind and version of what a path takes: the resource itself, or what its subresource speaks of.
struct BodyType {
  const google::protobuf::Message* prototype;
  std::string api_version;
  std::string kind;
};

BodyType BodyTypeOf(const api::ResourceInfo& resource, const std::string& subresource) {
  if (subresource == "scale") {
    return {&autoscalingv1::Scale::default_instance(), "autoscaling/v1", "Scale"};
  }
  if (subresource == "binding") return {&corev1::Binding::default_instance(), "v1", "Binding"};
  if (subresource == "eviction") {
    return {&policyv1::Eviction::default_instance(), "policy/v1", "Eviction"};
  }
  if (subresource == "token") {
    return {&authenticationv1::TokenRequest::default_instance(), "authentication.k8s.io/v1",
            "TokenRequest"};
  }
  return {resource.prototype, resource.api_version(), std::string(resource.kind)};
}

// A review is not stored, but its metadata is prepared like that of any new object.
absl::Status PrepareReview(const api::ResourceInfo& resource, const std::string& name_space,
                           const std::string& manager, absl::Time now,
                           google::protobuf::Message* review) {
  metav1::ObjectMeta* meta = api::MutableMetaOf(review);
  if (resource.namespaced && !meta->namespace_().empty() && meta->namespace_() != name_space) {
    return api::BadRequest(
        "the namespace of the provided object does not match the namespace sent on the request");
  }
  if (!resource.namespaced) meta->clear_namespace_();
  meta->clear_uid();
  meta->clear_self_link();
  meta->clear_creation_timestamp();
  meta->clear_deletion_timestamp();
  meta->clear_deletion_grace_period_seconds();
  api::FieldWrite write;
  write.manager = manager;
  write.api_version = resource.api_version();
  write.now = now;
  api::RecordWrite(write, *resource.prototype, review);
  return absl::OkStatus();
}

// What is answered and not kept has none.
bool HasTable(const api::ResourceInfo& resource, const std::string& subresource) {
  return !IsReview(resource) && subresource != "eviction" && subresource != "token";
}

}  // namespace

WriteOptions ApiHandler::WriteOptionsOf(const Target& target, bool dry_run,
                                        std::shared_ptr<std::vector<std::string>> warnings) const {
  WriteOptions out;
  out.dry_run = dry_run;
  out.until = target.until;
  out.user = target.user;
  out.warnings = std::move(warnings);
  out.next_stage = std::make_shared<const std::function<void(Executor::Task)>>(
      [scheduler = scheduler_, client = target.client](Executor::Task stage) {
        scheduler->Submit(client, std::move(stage));
      });
  return out;
}

std::function<absl::Status()> ApiHandler::MayCreate(const ExchangePtr& exchange,
                                                    const Target& target) const {
  return [exchange, access = access_, user = target.user] {
    const Request& asked = exchange->request();
    RequestInfo info = InfoOf(asked);
    info.verb = "create";
    return access->Permit(AttributesOf(*user, info, asked.path));
  };
}

void ApiHandler::Create(const ExchangePtr& exchange, const Target& target) {
  const Request& request = exchange->request();
  auto query = ReadWriteOptions(request, "CreateOptions", target.custom);
  if (!query.ok()) return SendError(*exchange, query.status());
  if (query->format.as == "Table" && !HasTable(*target.resource, target.subresource)) {
    const auto format = Negotiate(request.Header("accept"), Offer{.partial = true});
    if (!format.ok()) return SendError(*exchange, format.status());
    query->format = *format;
  }
  const BodyType type = BodyTypeOf(*target.resource, target.subresource);
  std::vector<std::string> warnings;
  auto message = DecodeBody(request, *type.prototype, type.api_version, type.kind,
                            query->validation, &warnings, target.custom.get());
  if (!message.ok()) return SendError(*exchange, message.status());
  if (IsReview(*target.resource)) {
    const absl::Status prepared = PrepareReview(*target.resource, target.name_space, query->manager,
                                                loop_->clock().Now(), message->get());
    if (!prepared.ok()) return SendError(*exchange, prepared);
    const absl::Status answered = AnswerReview(access_->authenticator, *access_->authorizer,
                                               *target.user, target.name_space, message->get());
    if (!answered.ok()) return SendError(*exchange, answered);
    if (type.kind == "SelfSubjectReview") {
      *api::MutableMetaOf(message->get())->mutable_creation_timestamp() =
          api::MakeTime(loop_->clock().Now());
    }
    return SendObject(*exchange, 201, api::Object::Make(*std::move(message)), query->format,
                      loop_->clock().Now(), warnings);
  }
  client::Write write;
  write.verb = client::Write::Verb::kCreate;
  write.resource = target.resource;
  write.name_space = target.name_space;
  write.name = target.name;
  write.subresource = target.subresource;
  write.object = *std::move(message);
  write.manager = query->manager;
  // What is done to the pod, and not made.
  const bool binding = target.subresource == "binding";
  const bool eviction = target.subresource == "eviction";
  if (binding) write.uid = api::MetaOf(*write.object)->uid();
  bool dry_run = query->dry_run;
  if (eviction) {
    const auto& options = static_cast<const policyv1::Eviction&>(*write.object).delete_options();
    dry_run = dry_run || !options.dry_run().empty();
  }
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  const auto told = std::make_shared<std::vector<std::string>>(std::move(warnings));
  server_->Write(
      std::move(writes), WriteOptionsOf(target, dry_run, told), loop_,
      [exchange, format = query->format, told, this, alive = alive_,
       done = binding || eviction](absl::StatusOr<Written> written) {
        if (!*alive) return;
        if (!written.ok()) return SendError(*exchange, written.status(), *told);
        if (done) {
          return SendMessage(*exchange, 201, Success(201), "v1", "Status", format, *told);
        }
        SendObject(*exchange, 201, written->items[0].object, format, loop_->clock().Now(), *told);
      });
}

void ApiHandler::Update(const ExchangePtr& exchange, const Target& target) {
  const auto query = ReadWriteOptions(exchange->request(), "UpdateOptions", target.custom);
  if (!query.ok()) return SendError(*exchange, query.status());
  const auto make = [exchange, target, validation = query->validation, manager = query->manager](
                        std::vector<std::string>* warnings) -> absl::StatusOr<client::Write> {
    const BodyType type = BodyTypeOf(*target.resource, target.subresource);
    client::Write write;
    SKIFF_ASSIGN_OR_RETURN(
        write.object,
        DecodeBody(exchange->request(), *type.prototype, type.api_version, type.kind, validation,
                   warnings, target.subresource == "scale" ? nullptr : target.custom.get()));
    if (api::MetaOf(*write.object)->name().empty()) {
      return api::BadRequest(absl::StrCat("the name of the object (", target.name,
                                          " based on URL) was undeterminable: name must be "
                                          "provided"));
    }
    write.verb = client::Write::Verb::kUpdate;
    write.resource = target.resource;
    write.name_space = target.name_space;
    write.name = target.name;
    write.subresource = target.subresource;
    write.manager = manager;
    return write;
  };
  std::vector<std::string> warnings;
  auto write = make(&warnings);
  if (!write.ok()) return SendError(*exchange, write.status());
  std::vector<client::Write> writes;
  writes.push_back(*std::move(write));
  const auto told = std::make_shared<std::vector<std::string>>(std::move(warnings));
  WriteOptions options = WriteOptionsOf(target, query->dry_run, told);
  options.again = [make] {
    std::vector<std::string> known;
    return make(&known);
  };
  options.may_create = MayCreate(exchange, target);
  server_->Write(std::move(writes), std::move(options), loop_,
                 [exchange, format = query->format, told, this, alive = alive_,
                  scale = target.subresource == "scale"](absl::StatusOr<Written> written) {
                   if (!*alive) return;
                   if (!written.ok()) return SendError(*exchange, written.status(), *told);
                   const api::ObjectPtr& object = written->items[0].object;
                   if (scale) return SendScale(*exchange, *object, format, *told);
                   SendObject(*exchange, written->items[0].created ? 201 : 200, object, format,
                              loop_->clock().Now(), *told);
                 });
}

void ApiHandler::Patch(const ExchangePtr& exchange, const Target& target) {
  const Request& request = exchange->request();
  PatchRequest patch;
  if (IsOfType(request, "application/json-patch+json")) {
    patch.type = PatchType::kJson;
  } else if (IsOfType(request, "application/merge-patch+json")) {
    patch.type = PatchType::kMerge;
  } else if (IsOfType(request, "application/strategic-merge-patch+json") &&
             target.custom == nullptr) {
    patch.type = PatchType::kStrategic;
  } else if (IsApply(request)) {
    patch.type = PatchType::kApply;
  } else {
    return SendError(*exchange,
                     api::UnsupportedMediaType(absl::StrCat(
                         "the body of the request was in an unknown format - accepted media types "
                         "include: application/json-patch+json, application/merge-patch+json, ",
                         target.custom != nullptr ? "" : "application/strategic-merge-patch+json, ",
                         "application/apply-patch+yaml")));
  }
  const auto query = ReadWriteOptions(request, "PatchOptions", target.custom, IsApply(request));
  if (!query.ok()) return SendError(*exchange, query.status());
  patch.resource = target.resource;
  patch.name_space = target.name_space;
  patch.name = target.name;
  patch.subresource = target.subresource;
  patch.body = request.body;
  patch.validation = query->validation;
  patch.dry_run = query->dry_run;
  patch.until = target.until;
  patch.user = target.user;
  patch.manager = query->manager;
  patch.force = query->force;
  if (patch.type == PatchType::kApply) patch.may_create = MayCreate(exchange, target);
  const auto told = std::make_shared<std::vector<std::string>>();
  patch.told = told;
  server_->Patch(std::move(patch), loop_,
                 [exchange, format = query->format, told, this, alive = alive_,
                  scale = target.subresource == "scale"](absl::StatusOr<Patched> patched) {
                   if (!*alive) return;
                   if (!patched.ok()) return SendError(*exchange, patched.status(), *told);
                   told->insert(told->begin(), patched->warnings.begin(), patched->warnings.end());
                   if (scale) return SendScale(*exchange, *patched->object, format, *told);
                   SendObject(*exchange, patched->created ? 201 : 200, patched->object, format,
                              loop_->clock().Now(), *told);
                 });
}

namespace {

// From the body, or else the query.
absl::StatusOr<metav1::DeleteOptions> ReadDeleteOptions(const Request& request) {
  metav1::DeleteOptions out;
  if (!request.body.empty() && request.body != "null") {
    std::vector<std::string> ignored;
    SKIFF_ASSIGN_OR_RETURN(const api::MessagePtr message,
                           DecodeBody(request, metav1::DeleteOptions::default_instance(), "",
                                      "DeleteOptions", FieldValidation::kIgnore, &ignored));
    out.CopyFrom(*message);
  }
  SKIFF_RETURN_IF_ERROR(FinishDeleteOptions(request, &out));
  return out;
}

client::Write DeletionOf(const api::ResourceInfo& resource, const std::string& name_space,
                         const std::string& name, const metav1::DeleteOptions& options) {
  client::Write write;
  write.verb = client::Write::Verb::kDelete;
  write.resource = &resource;
  write.name_space = name_space;
  write.name = name;
  if (options.has_grace_period_seconds()) {
    write.grace_period_seconds = options.grace_period_seconds();
  }
  write.propagation_policy = options.propagation_policy();
  TakePreconditions(options.preconditions(), &write);
  return write;
}

// Clients that do not say what becomes of a job's pods are told.
std::vector<std::string> DeletionWarnings(const api::ResourceInfo& resource,
                                          const metav1::DeleteOptions& options) {
  if (&resource != &api::ResourceOf<batchv1::Job>() || options.has_propagation_policy()) return {};
  return {
      "child pods are preserved by default when jobs are deleted; set "
      "propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress "
      "this warning"};
}

}  // namespace

void ApiHandler::Delete(const ExchangePtr& exchange, const Target& target) {
  const Request& request = exchange->request();
  const auto format = NegotiateObjects(request.Header("accept"), target.custom);
  if (!format.ok()) return SendError(*exchange, format.status());
  const auto options = ReadDeleteOptions(request);
  if (!options.ok()) return SendError(*exchange, options.status());
  std::vector<client::Write> writes;
  writes.push_back(DeletionOf(*target.resource, target.name_space, target.name, *options));
  // Who wants the dependents gone as well is told that this takes its time.
  const bool cascades = options->has_orphan_dependents() && !options->orphan_dependents();
  const auto told =
      std::make_shared<std::vector<std::string>>(DeletionWarnings(*target.resource, *options));
  server_->Write(
      std::move(writes), WriteOptionsOf(target, !options->dry_run().empty(), told), loop_,
      [exchange, format = *format, told, cascades, custom = target.custom, this,
       alive = alive_](absl::StatusOr<Written> written) {
        if (!*alive) return;
        if (!written.ok()) return SendError(*exchange, written.status(), *told);
        const Written::Item& item = written->items[0];
        if (item.removed && !item.object->resource().delete_returns_object()) {
          const absl::string_view deprecated =
              custom != nullptr ? custom->warning : item.object->resource().deprecation();
          if (!deprecated.empty()) told->emplace_back(deprecated);
          return SendMessage(*exchange, 200, SuccessStatus(*item.object), "v1", "Status", format,
                             *told);
        }
        SendObject(*exchange, cascades && !item.removed ? 202 : 200, item.object, format,
                   loop_->clock().Now(), *told);
      });
}

void ApiHandler::DeleteCollection(const ExchangePtr& exchange, const Target& target) {
  const Request& request = exchange->request();
  const auto format = NegotiateObjects(request.Header("accept"), target.custom);
  if (!format.ok()) return SendError(*exchange, format.status());
  const auto options = ReadDeleteOptions(request);
  if (!options.ok()) return SendError(*exchange, options.status());
  auto list = ReadListOptions(request);
  if (!list.ok()) return SendError(*exchange, list.status());
  DeleteCollectionRequest deletion;
  deletion.resource = target.resource;
  deletion.list = std::move(list->options);
  deletion.list.name_space = target.name_space;
  deletion.exact = list->exact;
  if (options->has_grace_period_seconds()) {
    deletion.grace_period_seconds = options->grace_period_seconds();
  }
  deletion.propagation_policy = options->propagation_policy();
  deletion.preconditions = options->preconditions();
  deletion.dry_run = !options->dry_run().empty();
  deletion.user = target.user;
  deletion.until = target.until;
  server_->DeleteCollection(
      std::move(deletion), loop_,
      [exchange, format = *format, warnings = DeletionWarnings(*target.resource, *options), this,
       &resource = *target.resource, alive = alive_](absl::StatusOr<Written> written) {
        if (!*alive) return;
        if (!written.ok()) return SendError(*exchange, written.status());
        client::ListResult deleted;
        deleted.revision = written->revision;
        for (Written::Item& item : written->items) deleted.items.push_back(std::move(item.object));
        SendList(*exchange, resource, format, deleted, warnings);
      });
}

}  // namespace skiff::apiserver::http
