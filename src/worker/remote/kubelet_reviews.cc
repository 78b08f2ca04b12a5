#include "worker/remote/kubelet_reviews.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "client/remote/worker_protocol.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "k8s.io/api/authorization/v1/generated.pb.h"

namespace skiff::worker {
namespace {

using KubeletTokenReview = ::k8s::io::api::authentication::v1::TokenReview;
using KubeletAccessReview = ::k8s::io::api::authorization::v1::SubjectAccessReview;
using KubeletDecision = std::function<void(absl::Status)>;

// A failure of the review is no decision about the client, whatever its code.
template <typename Review>
void PostKubeletReview(client::ServerPool* pool, const char* target, const Review& review,
                       const KubeletDecision& fail, std::function<void(const Review&)> then) {
  client::ServerPool::Call call;
  call.method = "POST";
  call.target = target;
  call.headers = {{"Content-Type", "application/json"}};
  api::EncodeJson(review, {}, &call.body);
  call.on_done = [fail, then = std::move(then)](const absl::StatusOr<std::string>& body) {
    Review answer;
    const absl::Status read = body.ok() ? api::DecodeJson(*body, &answer) : body.status();
    if (read.ok()) return then(answer);
    fail(absl::UnavailableError(
        absl::StrCat("cannot ask an API server to authorize the request: ", read.message())));
  };
  pool->Send(std::move(call));
}

// Tries the request's subresources from `index` on. `review` names the user.
void ReviewKubeletAccess(client::ServerPool* pool, const streaming::KubeletAccessRequest& request,
                         KubeletAccessReview review, size_t index, const KubeletDecision& done) {
  if (index == request.subresources.size()) {
    return done(streaming::KubeletAccessDenied(review.spec().user(), request));
  }
  auto* attributes = review.mutable_spec()->mutable_resource_attributes();
  attributes->set_verb("get");
  attributes->set_version("v1");
  attributes->set_resource("nodes");
  attributes->set_subresource(request.subresources[index]);
  attributes->set_name(request.node);
  PostKubeletReview<KubeletAccessReview>(pool, "/apis/authorization.k8s.io/v1/subjectaccessreviews",
                                         review, done, [=](const KubeletAccessReview& answer) {
                                           if (answer.status().allowed())
                                             return done(absl::OkStatus());
                                           ReviewKubeletAccess(pool, request, review, index + 1,
                                                               done);
                                         });
}

// Only a server knows whether the client CA has been rotated. Its 404 means that it has not.
void ReviewKubeletCertificate(client::ServerPool* pool,
                              const streaming::KubeletAccessRequest& request,
                              const KubeletDecision& done) {
  client::ServerPool::Call call;
  call.method = "POST";
  call.target = client::kClientCertificateRoute;
  call.body = request.certificate;
  call.on_done = [pool, request, done](const absl::StatusOr<std::string>& body) {
    client::User user = request.user;
    if (body.ok()) {
      api::JsonValue answer = api::JsonValue::Parse(*body).value_or(api::JsonValue::Object());
      user.name = answer.TextOf("name");
      user.groups.clear();
      for (const auto& group : answer.Member("groups").items()) user.groups.push_back(group.text());
    } else if (!absl::IsNotFound(body.status())) {
      return done(absl::UnavailableError(absl::StrCat(
          "cannot ask an API server to verify the certificate: ", body.status().message())));
    }
    if (user.name.empty()) return done(absl::UnauthenticatedError(""));
    KubeletAccessReview review;
    review.mutable_spec()->set_user(user.name);
    for (const std::string& group : user.groups) review.mutable_spec()->add_groups(group);
    ReviewKubeletAccess(pool, request, std::move(review), 0, done);
  };
  pool->Send(std::move(call));
}

}  // namespace

streaming::KubeletAuthorizer AuthorizerByReviews(client::ServerPool* pool) {
  return [pool](const streaming::KubeletAccessRequest& request, const KubeletDecision& done) {
    if (request.token.empty()) return ReviewKubeletCertificate(pool, request, done);
    KubeletTokenReview token;
    token.mutable_spec()->set_token(request.token);
    PostKubeletReview<KubeletTokenReview>(
        pool, "/apis/authentication.k8s.io/v1/tokenreviews", token, done,
        [=](const KubeletTokenReview& answer) {
          if (!answer.status().authenticated()) return done(absl::UnauthenticatedError(""));
          KubeletAccessReview review;
          review.mutable_spec()->set_user(answer.status().user().username());
          review.mutable_spec()->set_uid(answer.status().user().uid());
          *review.mutable_spec()->mutable_groups() = answer.status().user().groups();
          ReviewKubeletAccess(pool, request, std::move(review), 0, done);
        });
  };
}

}  // namespace skiff::worker
