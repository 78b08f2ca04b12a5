#include "controllers/storage_migration.h"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/conditions.h"
#include "api/custom_kind.h"
#include "api/errors.h"
#include "base/backoff.h"
#include "k8s.io/api/storagemigration/v1/generated.pb.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

using apiextensionsv1::CustomResourceDefinition;
using storagemigrationv1::StorageVersionMigration;

// Objects that are written at the same time. Each has its own transaction, so that a conflict on
// one does not repeat the webhook calls of the others.
constexpr size_t kMigrationBatch = 32;
// How long a migration waits for its resource to appear, as in Kubernetes.
constexpr absl::Duration kResourceWait = absl::Minutes(1);
constexpr Backoff kMigrationBackoff{absl::Milliseconds(250), absl::Seconds(30)};
constexpr char kMigratingCondition[] = "StorageMigrating";  // Of the CRD.

// "widgets.example.com", which is also the name of the CRD.
std::string MigratedResource(const api::Object& migration) {
  const auto& resource = migration.As<StorageVersionMigration>().spec().resource();
  return absl::StrCat(resource.resource(), resource.group().empty() ? "" : ".", resource.group());
}

bool MigrationIs(const api::Object& migration, absl::string_view type) {
  const auto* condition =
      api::FindCondition(migration.As<StorageVersionMigration>().status().conditions(), type);
  return condition != nullptr && condition->status() == "True";
}

// The API server moves an object to the storage version only for a write that names a user, so
// that the routine writes of controllers need no conversion webhook.
client::UserPtr MigratorUser() {
  auto user = std::make_shared<client::User>();
  user->name = "system:kube-controller-manager";
  user->groups = {"system:authenticated"};
  user->is_part = true;
  return user;
}

// The key is a resource. Its migrations run one at a time, the oldest first.
class StorageMigrationController final : public Reconciler {
 public:
  explicit StorageMigrationController(const ControllerContext& context)
      : context_(context),
        migrations_(context.informers->Of<StorageVersionMigration>()),
        definitions_(context.informers->Of<CustomResourceDefinition>()) {
    migrations_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      const api::ObjectPtr& any = now != nullptr ? now : before;
      if (any != nullptr) context_.runner->Enqueue(MigratedResource(*any));
    });
    definitions_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      const api::ObjectPtr& any = now != nullptr ? now : before;
      if (any != nullptr) context_.runner->Enqueue(any->meta().name());
    });
  }

  Plan Reconcile(const std::string& resource) override {
    const api::ObjectPtr migration = Next(resource);
    if (migration == nullptr) {
      progress_.erase(resource);
      Plan plan;
      EndDefinition(resource, "MigrationFailed", "The migration was deleted or ended elsewhere.",
                    &plan);
      return plan;
    }
    const client::Informer* const objects = context_.informers->Find(resource);
    if (objects == nullptr) return WithoutObjects(*migration, resource);
    const auto& status = migration->As<StorageVersionMigration>().status();
    if (!MigrationIs(*migration, "Running") || status.resource_version().empty()) {
      return Begin(*migration, resource);
    }
    if (!api::IsCustom(objects->resource())) return Succeed(*migration, resource);
    std::shared_ptr<Progress>& progress = progress_[resource];
    if (progress == nullptr || progress->uid != migration->meta().uid()) {
      progress = std::make_shared<Progress>();
      progress->uid = migration->meta().uid();
    }
    return Continue(*migration, resource, *objects, progress);
  }

 private:
  // A new leader starts again at the first object. That is cheap, because rewritten objects are
  // skipped.
  struct Progress {
    std::string uid;
    std::string done_through;  // The informer key up to which all objects are migrated.
    std::string batch_end;
    size_t in_flight = 0;
    std::string error;  // Of the current batch.
    bool permanent = false;
    absl::Time retry_at = absl::InfinitePast();
    absl::Duration retry_delay = kMigrationBackoff.first;
  };

  absl::Time Now() const { return context_.executor->clock().Now(); }

  api::ObjectPtr Next(const std::string& resource) const {
    const auto rank = [](const api::Object& one) {
      return std::tuple(!MigrationIs(one, "Running"), one.meta().creation_timestamp().seconds());
    };
    api::ObjectPtr next;
    for (const auto& [key, one] : migrations_.objects()) {
      if (MigrationIs(*one, "Succeeded") || MigrationIs(*one, "Failed")) continue;
      if (MigratedResource(*one) != resource) continue;
      if (next == nullptr || rank(*one) < rank(*next)) next = one;
    }
    return next;
  }

  Plan WithoutObjects(const api::Object& migration, const std::string& resource) const {
    if (absl::c_any_of(api::Resources(), [&](const api::ResourceInfo& one) {
          return one.qualified() == resource && one.stored_as != nullptr;
        })) {
      return Succeed(migration, resource);  // Another name of a built-in kind.
    }
    const absl::Time deadline = api::ToAbsl(migration.meta().creation_timestamp()) + kResourceWait;
    if (Now() >= deadline) {
      return Fail(migration, resource,
                  absl::StrCat("The resource ", resource, " is not stored by this API server."));
    }
    Plan plan = Report(migration, absl::StrCat("Waiting for the resource ", resource, "."));
    plan.WakeAt(deadline);
    return plan;
  }

  // The CRD's condition records its generation. If that changes before the end, the storage version
  // may have changed too, and storedVersions must stay as it is.
  Plan Begin(const api::Object& migration, const std::string& resource) const {
    Plan plan;
    if (const api::ObjectPtr definition = definitions_.Get("/" + resource)) {
      auto changed = definition->CopyAs<CustomResourceDefinition>();
      api::SetCondition(kMigratingCondition, "True", "MigrationRunning",
                        absl::StrCat("The migration ", migration.meta().name(), " is running."),
                        Now(), changed->mutable_status()->mutable_conditions())
          ->set_observed_generation(definition->meta().generation());
      plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
    }
    auto changed = migration.CopyAs<StorageVersionMigration>();
    auto* status = changed->mutable_status();
    if (status->resource_version().empty()) {
      status->set_resource_version(absl::StrCat(context_.informers->revision()));
    }
    api::SetCondition("Running", "True", "MigrationRunning", "The migration is running.", Now(),
                      status->mutable_conditions());
    plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
    return plan;
  }

  Plan Continue(const api::Object& migration, const std::string& resource,
                const client::Informer& objects, const std::shared_ptr<Progress>& progress) {
    if (progress->in_flight > 0) return {};
    if (progress->permanent) return Fail(migration, resource, progress->error);
    if (Now() < progress->retry_at) {
      Plan plan = Report(migration, absl::StrCat("The migration will retry: ", progress->error));
      plan.WakeAt(progress->retry_at);
      return plan;
    }
    progress->error.clear();
    const api::ObjectPtr definition = definitions_.Get("/" + resource);
    if (definition == nullptr) return {};
    for (auto it = objects.objects().upper_bound(progress->done_through);
         it != objects.objects().end() && progress->in_flight < kMigrationBatch; ++it) {
      // Without a conversion webhook, the informer shows every object in the storage version. It
      // really is stored so if it was written after the CRD.
      if (it->second->revision() > definition->revision() &&
          &it->second->resource() == &objects.resource()) {
        continue;
      }
      progress->batch_end = it->first;
      Rewrite(*it->second, resource, progress);
    }
    return progress->in_flight > 0 ? Plan() : Succeed(migration, resource);
  }

  // The server writes nothing if the object is in the storage version already.
  void Rewrite(const api::Object& object, const std::string& resource,
               const std::shared_ptr<Progress>& progress) {
    std::vector<client::Write> writes;
    writes.push_back(client::Write::Update(object.Copy()));
    writes[0].manager = "storage-version-migrator";
    writes[0].user = user_;
    ++progress->in_flight;
    context_.client->Commit(
        std::move(writes), context_.executor,
        [this, resource, key = client::Informer::KeyOf(object),
         weak = std::weak_ptr(progress)](const absl::StatusOr<client::WriteResult>& result) {
          if (const auto live = weak.lock())
            OnRewritten(resource, key, result.status(), live.get());
        });
  }

  // A conflict is retried, because some writes leave an object in its old version. So is an object
  // that was not found: if it was deleted, the informer will no longer list it.
  void OnRewritten(const std::string& resource, const std::string& key, const absl::Status& status,
                   Progress* progress) {
    if (!status.ok() && !progress->permanent) {
      const int code = api::ToMetaStatus(status).code();
      progress->permanent = code < 500 && code != 404 && code != 409 && code != 429;
      progress->error = absl::StrCat("cannot rewrite ", absl::StripPrefix(key, "/"), ": ",
                                     status.message().substr(0, 1024));
    }
    if (--progress->in_flight > 0) return;
    if (progress->error.empty()) {
      progress->done_through = progress->batch_end;
      progress->retry_delay = kMigrationBackoff.first;
    } else {
      progress->retry_at = Now() + progress->retry_delay;
      progress->retry_delay = kMigrationBackoff.Next(progress->retry_delay);
    }
    context_.runner->Enqueue(resource);
  }

  // Sets the message of the Running condition.
  Plan Report(const api::Object& migration, const std::string& message) const {
    Plan plan;
    auto changed = migration.CopyAs<StorageVersionMigration>();
    auto* conditions = changed->mutable_status()->mutable_conditions();
    if (MigrationIs(migration, "Running") &&
        api::FindCondition(*conditions, "Running")->message() == message) {
      return plan;
    }
    api::SetCondition("Running", "True", "MigrationRunning", message, Now(), conditions);
    plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
    return plan;
  }

  Plan Succeed(const api::Object& migration, const std::string& resource) const {
    Plan plan = End(migration, "Succeeded", "The migration is complete.");
    EndDefinition(resource, "MigrationSucceeded", "The migration has succeeded.", &plan);
    return plan;
  }

  Plan Fail(const api::Object& migration, const std::string& resource,
            const std::string& message) const {
    Plan plan = End(migration, "Failed", message);
    EndDefinition(resource, "MigrationFailed", "The migration has failed.", &plan);
    return plan;
  }

  Plan End(const api::Object& migration, const char* outcome, const std::string& message) const {
    auto changed = migration.CopyAs<StorageVersionMigration>();
    auto* conditions = changed->mutable_status()->mutable_conditions();
    api::SetCondition("Running", "False", "MigrationCompleted", "The migration has ended.", Now(),
                      conditions);
    api::SetCondition(outcome, "True", absl::StrCat("StorageVersionMigration", outcome), message,
                      Now(), conditions);
    Plan plan;
    plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
    return plan;
  }

  // Does nothing unless the resource has a CRD that is marked as migrating.
  void EndDefinition(const std::string& resource, absl::string_view reason, std::string message,
                     Plan* plan) const {
    const api::ObjectPtr definition = definitions_.Get("/" + resource);
    if (definition == nullptr) return;
    const auto* migrating = api::FindCondition(
        definition->As<CustomResourceDefinition>().status().conditions(), kMigratingCondition);
    if (migrating == nullptr || migrating->status() != "True") return;
    auto changed = definition->CopyAs<CustomResourceDefinition>();
    auto* status = changed->mutable_status();
    const bool succeeded = reason == "MigrationSucceeded";
    if (succeeded && migrating->observed_generation() == definition->meta().generation()) {
      status->clear_stored_versions();
      for (const auto& version : changed->spec().versions()) {
        if (version.storage()) status->add_stored_versions(version.name());
      }
    } else if (succeeded) {
      message += " The CRD changed meanwhile, so storedVersions was not updated; migrate again.";
    }
    api::SetCondition(kMigratingCondition, "False", reason, message, Now(),
                      status->mutable_conditions())
        ->set_observed_generation(definition->meta().generation());
    plan->writes.push_back(client::Write::Update(std::move(changed), "status"));
  }

  const ControllerContext context_;
  client::Informer& migrations_;
  client::Informer& definitions_;
  const client::UserPtr user_ = MigratorUser();
  std::map<std::string, std::shared_ptr<Progress>> progress_;  // By resource.
};

}  // namespace

std::unique_ptr<Reconciler> MakeStorageMigrationController(const ControllerContext& context) {
  return std::make_unique<StorageMigrationController>(context);
}

}  // namespace skiff::controllers
