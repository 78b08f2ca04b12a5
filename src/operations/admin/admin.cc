#include "operations/admin/admin.h"

#include <unistd.h>

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "apiserver/http/answer.h"
#include "base/status.h"
#include "operations/backups/backups.h"
#include "server/membership/members_json.h"

namespace skiff::operations {
namespace {

using api::JsonValue;
using apiserver::http::Request;

// The text member `name` of a request's body.
absl::StatusOr<std::string> Argument(const Request& request, const char* name) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue body, JsonValue::Parse(request.body));
  const JsonValue* value = body.Find(name);
  if (value != nullptr && value->is_string() && !value->text().empty()) return value->text();
  return absl::InvalidArgumentError(absl::StrCat("the request lacks \"", name, "\""));
}

absl::StatusOr<std::string> Empty(const absl::Status& status) {
  SKIFF_RETURN_IF_ERROR(status);
  return std::string("{}");
}

absl::StatusOr<std::string> List(server::Members* members) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<MemberInfo> list, members->List());
  return server::ToJson(list);
}

absl::StatusOr<std::string> Add(server::Members* members, const Request& request) {
  SKIFF_ASSIGN_OR_RETURN(const std::string name, Argument(request, "name"));
  SKIFF_ASSIGN_OR_RETURN(const std::string address, Argument(request, "address"));
  SKIFF_ASSIGN_OR_RETURN(const std::string token, members->Add(name, address));
  JsonValue out = JsonValue::Object();
  out.Member("token") = JsonValue::String(token);
  return out.ToString();
}

absl::StatusOr<std::string> Save(server::Members* members, const Request& request) {
  SKIFF_ASSIGN_OR_RETURN(const std::string path, Argument(request, "path"));
  SKIFF_ASSIGN_OR_RETURN(const SnapshotInfo saved, members->SaveSnapshot(path));
  return server::ToJson(saved);
}

absl::StatusOr<std::string> Answer(server::Members* members, const Request& request) {
  const std::vector<std::string> parts = absl::StrSplit(request.path, '/', absl::SkipEmpty());
  const std::string& method = request.method;
  if (parts.size() == 1 && parts[0] == "members") {
    if (method == "GET") return List(members);
    if (method == "POST") return Add(members, request);
  } else if (parts.size() == 2 && parts[0] == "members" && method == "DELETE") {
    return Empty(members->Remove(parts[1]));
  } else if (parts.size() == 3 && parts[0] == "members" && method == "POST") {
    if (parts[2] == "promote") return Empty(members->Promote(parts[1]));
    if (parts[2] == "lead") return Empty(members->Lead(parts[1]));
  } else if (parts.size() == 1 && parts[0] == "snapshot" && method == "POST") {
    return Save(members, request);
  }
  return absl::NotFoundError(absl::StrCat("there is no ", method, " ", request.path));
}

absl::StatusOr<std::string> AnswerBackups(Backups* backups, const Request& request) {
  if (backups == nullptr) {
    return absl::FailedPreconditionError(
        "this cluster has no destination for backups: start it with --backup-config");
  }
  if (request.method == "POST") return backups->Create();
  return backups->Describe();
}

}  // namespace

std::string AdminSocket(const std::string& dir) { return absl::StrCat(dir, "/admin.sock"); }

Admin::Admin(server::Members* members, UvExecutor* loop, Backups* backups)
    : members_(members),
      loop_(loop),
      backups_(backups),
      server_(loop, apiserver::http::ConnectionLimits(),
              [this](std::shared_ptr<apiserver::http::Exchange> exchange) {
                Handle(std::move(exchange));
              }) {}

Admin::~Admin() {
  server_.Close();
  if (!socket_.empty()) unlink(socket_.c_str());
}

absl::Status Admin::Listen(const std::string& dir) {
  SKIFF_RETURN_IF_ERROR(server_.Listen("unix:" + AdminSocket(dir)).status());
  socket_ = AdminSocket(dir);
  return absl::OkStatus();
}

void Admin::Handle(std::shared_ptr<apiserver::http::Exchange> exchange) {
  const bool is_backup = exchange->request().path == "/backups";
  WorkPool& pool = is_backup ? static_cast<WorkPool&>(backup_workers_) : worker_;
  pool.Run([members = members_, backups = backups_, loop = loop_, is_backup,
            exchange = std::move(exchange)]() mutable {
    absl::StatusOr<std::string> answer = is_backup ? AnswerBackups(backups, exchange->request())
                                                   : Answer(members, exchange->request());
    loop->Post([exchange = std::move(exchange), answer = std::move(answer)]() mutable {
      if (answer.ok()) {
        apiserver::http::SendJson(*exchange, 200, *std::move(answer));
      } else {
        apiserver::http::SendError(*exchange, answer.status());
      }
    });
  });
}

}  // namespace skiff::operations
