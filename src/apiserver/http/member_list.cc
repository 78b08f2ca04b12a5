#include "apiserver/http/member_list.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/json_value.h"
#include "apiserver/http/answer.h"
#include "store/member_note.h"

namespace skiff::apiserver::http {
namespace {

std::string MemberListJson(const store::StoreStatus& status) {
  using api::JsonValue;
  const auto number = [](uint64_t value) { return JsonValue::Number(static_cast<int64_t>(value)); };
  JsonValue members = JsonValue::Array();
  for (const store::MemberStatus& member : status.members) {
    JsonValue& row = members.items().emplace_back(JsonValue::Object());
    row.Member("name") = JsonValue::String(store::MemberName(member.note));
    row.Member("address") = JsonValue::String(store::MemberAddress(member.note));
    row.Member("voter") = JsonValue::Bool(member.voter);
    row.Member("leader") = JsonValue::Bool(member.id == status.leader);
    row.Member("self") = JsonValue::Bool(member.id == status.id);
    const bool active = member.active || member.id == status.id;
    if (active || status.leader == status.id) row.Member("active") = JsonValue::Bool(active);
    if (member.match) {
      row.Member("behind") = number(status.commit - std::min(*member.match, status.commit));
    }
  }
  JsonValue out = JsonValue::Object();
  out.Member("term") = number(status.term);
  out.Member("revision") = number(status.revision);
  out.Member("members") = std::move(members);
  return out.ToString();
}

}  // namespace

void SendMemberList(std::shared_ptr<Exchange> exchange, Server* server, Executor* loop) {
  server->ReportStore(
      [exchange = std::move(exchange), loop](const store::StoreStatus& status) mutable {
        loop->Post([exchange = std::move(exchange), json = MemberListJson(status)] {
          SendJson(*exchange, 200, json);
        });
      });
}

}  // namespace skiff::apiserver::http
