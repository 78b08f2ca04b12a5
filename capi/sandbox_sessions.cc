#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/sandbox_options.h"

struct skiff_session {
  std::unique_ptr<skiff::SandboxSession> session;
};

struct skiff_cell {
  std::unique_ptr<skiff::SandboxCell> cell;
  std::string data;  // Of the last event.
};

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::Pointer;

namespace {

std::string CellResultJson(const skiff::CellResult& result) {
  JsonValue out = JsonValue::Object();
  out.Member("value") = result.value ? JsonValue::String(*result.value) : JsonValue();
  JsonValue& error = out.Member("error");
  if (result.error) {
    error = JsonValue::Object();
    error.Member("name") = JsonValue::String(result.error->name);
    error.Member("message") = JsonValue::String(result.error->message);
    error.Member("traceback") = JsonValue::String(result.error->traceback);
  }
  out.Member("figures") = JsonValue::Number(static_cast<int64_t>(result.figures.size()));
  out.Member("exitCode") = JsonValue::Number(result.exit_code);
  out.Member("timedOut") = JsonValue::Bool(result.timed_out);
  out.Member("stateLost") = JsonValue::Bool(result.state_lost);
  out.Member("truncated") = JsonValue::Bool(result.truncated);
  return out.ToString();
}

skiff_cell_event PendingCellEvent(const skiff::SandboxCell& cell) {
  const absl::Duration due_in = absl::Ceil(cell.due_in(), absl::Milliseconds(1));
  return {SKIFF_CELL_PENDING, "", 0, cell.fd(),
          due_in == absl::InfiniteDuration() ? -1 : absl::ToInt64Milliseconds(due_in)};
}

}  // namespace

extern "C" {

skiff_code skiff_sandbox_open_session(skiff_sandbox* sandbox, const char* language,
                                      const char* options, skiff_session** session, int* is_new,
                                      skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), Pointer("session", session)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::SessionOptions wanted,
                           skiff::capi::ReadSessionOptions(language, options));
    auto handle = std::make_unique<skiff_session>();
    SKIFF_ASSIGN_OR_RETURN(handle->session, sandbox->sandbox->OpenSession(wanted));
    if (is_new != nullptr) *is_new = handle->session->is_new();
    *session = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_session_start(skiff_session* session, const char* code, size_t size,
                               const char* options, skiff_cell** cell, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("session", session), Pointer("cell", cell),
                                 Pointer("code", size == 0 ? "" : code)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::CellOptions wanted, skiff::capi::ReadCellOptions(options));
    auto handle = std::make_unique<skiff_cell>();
    SKIFF_ASSIGN_OR_RETURN(handle->cell, session->session->Start({code, size}, wanted));
    *cell = handle.release();
    return absl::OkStatus();
  });
}

skiff_code skiff_session_interrupt(skiff_session* session, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("session", session)}));
    return session->session->Interrupt();
  });
}

skiff_code skiff_session_close(skiff_session* session, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("session", session)}));
    return session->session->Close();
  });
}

void skiff_session_free(skiff_session** session) {
  if (session != nullptr) delete std::exchange(*session, nullptr);
}

skiff_code skiff_cell_next(skiff_cell* cell, int64_t timeout_ms, skiff_cell_event* event,
                           skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    using Type = skiff::CellEvent::Type;
    SKIFF_RETURN_IF_ERROR(Check({Pointer("cell", cell), Pointer("event", event)}));
    absl::StatusOr<skiff::CellEvent> next = cell->cell->Next(Limit(timeout_ms));
    if (absl::IsDeadlineExceeded(next.status())) {
      *event = PendingCellEvent(*cell->cell);
      return absl::OkStatus();
    }
    SKIFF_RETURN_IF_ERROR(next.status());
    const bool is_end = next->type == Type::kEnd;
    cell->data = is_end ? CellResultJson(cell->cell->result()) : std::move(next->data);
    const auto stream = next->type == Type::kStdout ? SKIFF_CELL_STDOUT : SKIFF_CELL_STDERR;
    *event = {is_end ? SKIFF_CELL_END : stream, cell->data.c_str(), cell->data.size(), -1, 0};
    return absl::OkStatus();
  });
}

const char* skiff_cell_output(const skiff_cell* cell, size_t index, size_t* size) {
  if (cell == nullptr || size == nullptr) return nullptr;
  const skiff::CellResult& result = cell->cell->result();
  if (index >= 2 + result.figures.size()) return nullptr;
  const std::string& bytes = index == 0   ? result.out
                             : index == 1 ? result.err
                                          : result.figures[index - 2];
  *size = bytes.size();
  return bytes.c_str();
}

void skiff_cell_free(skiff_cell** cell) {
  if (cell != nullptr) delete std::exchange(*cell, nullptr);
}

}  // extern "C"
