// The kubelet's image pulls: imagePullPolicy, pull secrets, events, and garbage collection.
//
// The action that starts a container first checks the store (CheckImage). Only if the image is not
// there for every pod does a pull begin, on a thread of its own. The pod is not busy meanwhile, so
// it can be deleted or given another image, which cancels the pull.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "node/config/registries_file.h"
#include "node/containers/container_export.h"
#include "node/containers/image_volumes.h"
#include "node/node.h"
#include "node/pods/run_pod.h"
#include "node/volumes/storage_volumes.h"
#include "runtime/image/image_puller.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kImageCollectionInterval = absl::Minutes(1);
constexpr absl::Duration kPullProgressInterval = absl::Seconds(10);
constexpr size_t kMostReportedProblems = 5;

// Returns OK if the pod may use the image from the store, kNotFound if the registry must be asked.
absl::Status CheckStoredImage(const runtime::ImageStore& store, const RequiredImage& required,
                              const std::vector<runtime::RegistryCredential>& credentials) {
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, store.Find(required.reference));
  if (!image.pulled) return absl::OkStatus();  // An image from a file is used under every policy.
  if (required.pull_policy == "Always" || !runtime::MayUseImage(image, credentials)) {
    return absl::NotFoundError("the registry must be asked");
  }
  store.MarkUsed(image.id);
  return absl::OkStatus();
}

std::string MalformedSecretsMessage(std::vector<std::string> problems) {
  problems.resize(std::min(problems.size(), kMostReportedProblems));
  return absl::StrCat("Unable to use some malformed image pull secrets (",
                      absl::StrJoin(problems, "; "),
                      "); attempting to pull the image may not succeed.");
}

// Returns the message of the Pulled event. Errors begin as those of the kubelet and containerd do.
absl::StatusOr<std::string> PullForPod(runtime::ImagePuller* puller, runtime::PullRequest request,
                                       http::Cancellation* cancellation, const Clock& clock,
                                       const std::function<void(const std::string&)>& report) {
  request.progress =
      runtime::SummarizedProgress(kPullProgressInterval, [&](const std::string& text) {
        report(absl::StrCat("Pulling image \"", request.image, "\": ", text));
      });
  const absl::Duration began = clock.Monotonic();
  const auto image = puller->Pull(request, cancellation);
  if (!image.ok()) {
    const auto name = ParseReference(request.image);
    return Annotate(
        image.status(),
        absl::StrCat(absl::IsNotFound(image.status()) ? "rpc error: code = NotFound desc = " : "",
                     "failed to pull and unpack image \"", name.ok() ? name->Key() : request.image,
                     "\""));
  }
  const std::string took =
      absl::FormatDuration(absl::Trunc(clock.Monotonic() - began, absl::Milliseconds(1)));
  return absl::StrCat("Successfully pulled image \"", request.image, "\" in ", took, " (", took,
                      " including waiting). Image size: ", image->size_bytes, " bytes.");
}

// Receives the reason and message of a Normal event.
using PullEvents = std::function<void(const std::string& reason, const std::string& message)>;

// Pulls the image, if its policy asks for that and allows it.
absl::Status EnsureImage(runtime::ImagePuller* puller, const RequiredImage& image,
                         const std::vector<runtime::RegistryCredential>& credentials,
                         http::Cancellation* cancellation, const Clock& clock,
                         const PullEvents& record) {
  const absl::Status stored = CheckStoredImage(*puller->store(), image, credentials);
  if (stored.ok()) return stored;
  runtime::PullRequest request;
  request.image = image.reference;
  request.credentials = credentials;
  request.cluster_only = image.pull_policy == "Never";
  if (request.cluster_only) {
    // An image that was loaded on a server counts as present on every node.
    if (!absl::IsNotFound(stored) || !puller->Pull(request, cancellation).ok()) return stored;
    return CheckStoredImage(*puller->store(), image, credentials);
  }
  record("Pulling", absl::StrCat("Pulling image \"", image.reference, "\""));
  SKIFF_ASSIGN_OR_RETURN(const std::string pulled, PullForPod(puller, request, cancellation, clock,
                                                              [&](const std::string& progress) {
                                                                record("PullProgress", progress);
                                                              }));
  record("Pulled", pulled);
  return absl::OkStatus();
}

}  // namespace

// The pulls for one container: of its own image, and of its image volumes.
struct ImagePull {
  std::string image;  // The container's own.
  bool done = false;
  bool asked_registry = false;  // About `image`.
  // Is shared with the pull's thread, which may outlive this.
  std::shared_ptr<http::Cancellation> cancellation = std::make_shared<http::Cancellation>();

  ~ImagePull() { cancellation->Cancel(); }
};

runtime::ImagePuller* Node::PullerOf(const Pod& pod) const {
  const auto found = options_.image_pullers.find(std::string(pod.runtime->name()));
  return found == options_.image_pullers.end() ? nullptr : found->second;
}

bool Node::WaitsForImage(Pod& pod, const PodPlan& plan) {
  if (plan.whole_pod) pod.pulls.clear();
  std::erase_if(pod.pulls, [&](const auto& entry) {
    const ContainerPtr container = FindSpec(pod.object->As<corev1::Pod>(), entry.first);
    return container == nullptr || container->image() != entry.second->image;
  });
  const auto pull = pod.pulls.find(plan.container);
  return plan.action == PodPlan::Action::kStartContainer && pull != pod.pulls.end() &&
         !pull->second->done;
}

std::function<absl::Status(const corev1::Container&)> Node::ImageCheck(
    const Pod& pod, const std::string& container) const {
  runtime::ImagePuller* const puller = pod.pulls.contains(container) ? nullptr : PullerOf(pod);
  return [puller, object = pod.object,
          volumes_dir = VolumesDir(pod.object->meta().uid())](const corev1::Container& spec) {
    if (puller == nullptr) return absl::OkStatus();
    for (const RequiredImage& image : RequiredImages(object->As<corev1::Pod>(), spec)) {
      if (!ResolvedImageOf(*puller->store(), volumes_dir, image.volume).empty()) continue;
      const absl::Status stored = CheckStoredImage(*puller->store(), image, {});
      if (!stored.ok()) return AboutImage(stored, image);
    }
    return absl::OkStatus();
  };
}

bool Node::BeginPull(const std::string& uid, const PodPlan& plan) {
  const PodPtr pod = Find(uid);
  // After a pull the image was removed again: that counts as a failure, with its back-off.
  if (!running_ || PullerOf(*pod) == nullptr || pod->pulls.erase(plan.container) > 0) return false;
  const auto& typed = pod->object->As<corev1::Pod>();
  const auto pull = std::make_shared<ImagePull>();
  pull->image = FindSpec(typed, plan.container)->image();
  pod->pulls[plan.container] = pull;
  std::vector<std::string> names;
  for (const corev1::LocalObjectReference& secret : typed.spec().image_pull_secrets()) {
    if (!secret.name().empty()) names.push_back("secrets/" + secret.name());
  }
  volumes_.FetchReferences(
      pod->object, names,
      [this, alive = alive_, uid, plan, names,
       weak = std::weak_ptr(pull)](const absl::StatusOr<References>& found) {
        if (!*alive || weak.expired() || !running_) return;
        const PodPtr now = Find(uid);
        if (now == nullptr || now->object == nullptr) return;
        std::vector<api::ObjectPtr> secrets;
        std::vector<std::string> missing;
        for (const std::string& name : names) {
          if (found.ok() && found->at(name) != nullptr) {
            secrets.push_back(found->at(name));
          } else {
            missing.push_back(name.substr(name.find('/') + 1));
          }
        }
        if (!missing.empty()) {
          Say(*now, "Warning", "FailedToRetrieveImagePullSecret",
              absl::StrCat("Unable to retrieve some image pull secrets (",
                           absl::StrJoin(missing, ", "),
                           "); attempting to pull the image may not succeed."));
        }
        RunPull(uid, plan, secrets);
      });
  return true;
}

void Node::RunPull(const std::string& uid, const PodPlan& plan,
                   const std::vector<api::ObjectPtr>& secrets) {
  const PodPtr pod = Find(uid);
  const std::shared_ptr<ImagePull>& pull = pod->pulls.at(plan.container);
  // Runs `task` on the loop, unless the pull was dropped meanwhile.
  const auto on_loop = [this, alive = alive_, loop = loop_, uid,
                        weak = std::weak_ptr(pull)](std::function<void(Pod&, ImagePull&)> task) {
    loop->Post([this, alive, uid, weak, task = std::move(task)] {
      const std::shared_ptr<ImagePull> current = weak.lock();
      const PodPtr now = *alive && current != nullptr ? Find(uid) : nullptr;
      if (now != nullptr && now->object != nullptr) task(*now, *current);
    });
  };
  const auto& typed = pod->object->As<corev1::Pod>();
  const std::vector<RequiredImage> images = RequiredImages(typed, *FindSpec(typed, plan.container));
  std::map<std::string, PullCredentials> found;  // By reference.
  for (const RequiredImage& image : images) {
    const auto name = ParseReference(image.reference);
    found[image.reference] = name.ok() ? CredentialsFor(*name, secrets) : PullCredentials();
  }
  if (const auto& problems = found[images.front().reference].problems; !problems.empty()) {
    Say(*pod, "Warning", "FailedToRetrieveImagePullSecret", MalformedSecretsMessage(problems));
  }
  hooks_pool_.Run([this, on_loop, uid, plan, images, found, puller = PullerOf(*pod),
                   volumes_dir = VolumesDir(uid), cancellation = pull->cancellation,
                   clock = &loop_->clock()] {
    absl::Status status;
    for (const RequiredImage& image : images) {
      if (!ResolvedImageOf(*puller->store(), volumes_dir, image.volume).empty()) continue;
      const auto record = [&](const std::string& reason, const std::string& message) {
        on_loop([this, plan, reason, message, own = image.volume.empty()](Pod& now,
                                                                          ImagePull& current) {
          current.asked_registry = current.asked_registry || own;
          Say(now, "Normal", reason, message, plan.container);
        });
      };
      status = AboutImage(EnsureImage(puller, image, found.at(image.reference).credentials,
                                      cancellation.get(), *clock, record),
                          image);
      if (!status.ok()) break;
    }
    on_loop([this, uid, plan, status](Pod& now, ImagePull& current) {
      current.done = true;
      now.memory.image_unavailable = IsPermanentPullError(status);
      if (!status.ok()) {
        now.pulls.erase(plan.container);
        const ContainerPtr container = FindSpec(now.object->As<corev1::Pod>(), plan.container);
        OnStartFailure(
            uid, plan,
            AboutImage(absl::NotFoundError(status.message()), ImageOfError(status, *container)));
      }
      Sync(uid);
    });
  });
}

void Node::FinishPull(Pod& pod, const corev1::Container& container) {
  const auto pull = pod.pulls.extract(container.name());
  if (!pod.runtime->UsesImages() || (pull && pull.mapped()->asked_registry)) return;
  Say(pod, "Normal", "Pulled",
      absl::StrCat("Container image \"", container.image(),
                   "\" already present on machine and can be accessed by the pod"),
      container.name());
}

void Node::ExportContainer(const std::string& pod_namespace, const std::string& pod_name,
                           const std::string& container, const std::string& layer,
                           Executor* reply_on, ProcessSink sink, ProcessStarted started) {
  loop_->Post([this, alive = alive_, pod_namespace, pod_name, container, layer, reply_on,
               sink = std::move(sink), started = std::move(started)]() mutable {
    if (*alive && running_ && pod_name.empty()) {
      ContainerExport volume{nullptr, nullptr, "", container, layer, &running_, reply_on};
      volume.local_path_dir = LocalPathDir(options_.state_dir);
      if (!options_.image_pullers.empty()) {
        volume.images = options_.image_pullers.begin()->second->store();
      }
      return hooks_pool_.Run(
          [volume, sink = std::move(sink), started = std::move(started)]() mutable {
            RunContainerExport(volume, std::move(sink), std::move(started));
          });
    }
    absl::StatusOr<PodPtr> pod = absl::UnavailableError("the node is stopping");
    if (*alive && running_) pod = FindByName(pod_namespace, pod_name);
    if (pod.ok() && PullerOf(**pod) == nullptr) {
      pod = absl::UnimplementedError(
          absl::StrCat("containers of the runtime ", (*pod)->runtime->name(), " have no image"));
    }
    if (!pod.ok()) {
      return reply_on->Post([started = std::move(started), why = pod.status()]() mutable {
        std::move(started)(std::move(why));
      });
    }
    ContainerExport request{(*pod)->runtime,
                            PullerOf(**pod)->store(),
                            (*pod)->object->meta().uid(),
                            container,
                            layer,
                            &running_,
                            reply_on};
    for (const auto& status : (*pod)->object->As<corev1::Pod>().status().container_statuses()) {
      if (status.name() == container) request.image_id = status.image_id();
    }
    hooks_pool_.Run([request, sink = std::move(sink), started = std::move(started)]() mutable {
      RunContainerExport(request, std::move(sink), std::move(started));
    });
  });
}

void Node::CollectImages() {
  const absl::Duration now = loop_->clock().Monotonic();
  for (const auto& entry : options_.image_pullers) {
    runtime::ImagePuller* const puller = entry.second;
    if (now < next_image_collection_ || !puller->DiskIsFilling()) continue;
    next_image_collection_ = now + kImageCollectionInterval;
    hooks_pool_.Run([puller, logger = logger_] {
      const auto removed = puller->CollectGarbage();
      if (!removed.ok()) {
        logger.Error("cannot remove unused images: %s", removed.status().message());
        return;
      }
      for (const runtime::Image& image : *removed) {
        logger.Warning("the disk is more than 85%% full: removed the unused image %s",
                       image.references.empty() ? image.id : image.references.front());
      }
    });
  }
}

}  // namespace skiff::node
