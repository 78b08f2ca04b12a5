#include "http/socket.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::http {
namespace {

constexpr size_t kReadBytes = 16 << 10;  // At a time.
// What waits for a client in the clear is often shared with others; encrypted, it never is. So no
// more is encrypted than is soon taken.
constexpr size_t kEncryptedBytes = 256 << 10;
constexpr size_t kEncryptedPart = 64 << 10;
constexpr char kHandshakeRecord = 22;  // What a client of TLS begins with (RFC 8446, 5.1).
// To who takes the port for one without TLS, in the words that such clients know from elsewhere.
constexpr char kPlainRefused[] =
    "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

uv_buf_t Buffer(absl::string_view bytes) {
  return uv_buf_init(const_cast<char*>(bytes.data()), static_cast<unsigned int>(bytes.size()));
}

// Empty for one in the file system.
std::string AddressOfPeer(const uv_tcp_t& socket) {
  sockaddr_storage name{};
  int size = sizeof name;
  char text[INET6_ADDRSTRLEN] = "";
  auto* const address = reinterpret_cast<sockaddr*>(&name);
  if (socket.type != UV_TCP) return "";
  if (uv_tcp_getpeername(&socket, address, &size) != 0 ||
      uv_ip_name(address, text, sizeof text) != 0) {
    return "unknown";  // It has gone already.
  }
  return std::string(absl::StripPrefix(text, "::ffff:"));  // IPv4 at a socket for both.
}

}  // namespace

// What is on its way to the kernel, kept alive until it has been taken.
struct Socket::Output {
  uv_write_t request;
  std::shared_ptr<Socket> socket;
  std::string head;  // Before the pieces.
  Pieces pieces;
  size_t bytes = 0;
  size_t own_bytes = 0;
};

Socket::Socket(uv_loop_t* loop, UniqueFd connection, Executor* executor, const TlsContext* tls,
               Guests* guests)
    : executor_(executor),
      tls_(tls == nullptr ? nullptr : std::make_unique<TlsSession>(*tls)),
      guests_(guests) {
  const bool local = uv_guess_handle(connection.get()) == UV_NAMED_PIPE;
  SKIFF_CHECK((local ? uv_pipe_init(loop, &socket_.pipe, /*ipc=*/0)
                     : uv_tcp_init(loop, &socket_.tcp)) == 0);
  const int fd = connection.Release();
  SKIFF_CHECK((local ? uv_pipe_open(&socket_.pipe, fd) : uv_tcp_open(&socket_.tcp, fd)) == 0);
  socket_.stream.data = this;
}

Socket::~Socket() = default;

void Socket::Begin(absl::Duration patience, std::function<void()> opened,
                   std::function<void()> failed) {
  self_ = shared_from_this();
  opened_ = std::move(opened);
  failed_ = std::move(failed);
  guest_ = std::make_unique<Guest>(
      guests_, [this] { user_ != nullptr ? user_->Stop() : Close(); },
      [this] { return own_bytes_ == 0 && user_ != nullptr && user_->AwaitsUs(); });
  if (socket_.stream.type == UV_TCP) {
    uv_tcp_nodelay(&socket_.tcp, 1);
    // A watcher whose machine vanished would never be noticed otherwise.
    uv_tcp_keepalive(&socket_.tcp, 1, 60);
  }
  if (tls_ == nullptr) return Opened();
  patience_ = executor_->PostAfter(patience, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Close();
  });
  // A session in the client's role starts with its ClientHello.
  if (std::string hello = tls_->TakeOutput(); !hello.empty()) WriteRaw(std::move(hello), {});
  ReadOn();
}

void Socket::Opened() {
  failed_ = nullptr;
  if (patience_ != 0) executor_->Cancel(std::exchange(patience_, 0));
  std::exchange(opened_, nullptr)();
}

void Socket::Use(std::shared_ptr<SocketUser> user) { user_ = std::move(user); }

const std::string& Socket::client_address() {
  if (!address_) address_ = AddressOfPeer(socket_.tcp);
  return *address_;
}

void Socket::ReadOn() {
  if (closing_) return;
  uv_read_start(
      stream(),
      [](uv_handle_t*, size_t, uv_buf_t* buffer) {
        // Of all sockets of the thread: nothing stays in it.
        thread_local std::vector<char> bytes(kReadBytes);
        *buffer = uv_buf_init(bytes.data(), static_cast<unsigned int>(bytes.size()));
      },
      [](uv_stream_t* stream, ssize_t n, const uv_buf_t* buffer) {
        static_cast<Socket*>(stream->data)->OnRead(n, buffer->base);
      });
}

void Socket::ReadStop() { uv_read_stop(stream()); }

void Socket::OnRead(ssize_t n, const char* bytes) {
  if (n == 0 || closing_) return;
  const auto keep = self_;
  guest_->Act();
  if (n == UV_EOF && !was_reset_) {
    ReadStop();
    if (user_ == nullptr) return Close();
    user_->OnInputEnd();
  } else if (n < 0) {
    Break();
  } else if (tls_ == nullptr) {
    OnPlaintext({bytes, static_cast<size_t>(n)});
  } else {
    OnCiphertext({bytes, static_cast<size_t>(n)});
  }
}

void Socket::OnCiphertext(absl::string_view bytes) {
  if (!std::exchange(began_, true) && bytes[0] != kHandshakeRecord) {
    WriteRaw(kPlainRefused, {});
    return Close();
  }
  // It has no session any more that could read them; whoever waits for the end only counts them.
  if (ended_) return OnPlaintext(bytes);
  std::string plaintext;
  const absl::Status fed = tls_->Feed(bytes, &plaintext);
  if (std::string out = tls_->TakeOutput(); !out.empty()) WriteRaw(std::move(out), {});
  if (closing_) return;
  if (opened_ && tls_->established()) Opened();
  if (!plaintext.empty()) OnPlaintext(plaintext);
  if (closing_) return;
  if (!fed.ok()) return Break();
  if (tls_->peer_closed()) {
    ReadStop();
    if (user_ == nullptr) return Close();
    user_->OnInputEnd();
  }
}

void Socket::OnPlaintext(absl::string_view bytes) {
  if (user_ != nullptr) user_->OnBytes(bytes);
}

void Socket::Break() {
  if (closing_) return;
  if (user_ == nullptr) return Close();
  user_->OnBroken();
}

void Socket::Write(std::string head, Pieces pieces) {
  if (closing_) return;
  if (tls_ == nullptr) return WriteRaw(std::move(head), std::move(pieces));
  if (clear_.empty() && pieces.empty() && head.size() <= kEncryptedPart) return Encrypt(head);
  const auto add = [this](Piece piece) {
    const size_t own_bytes = piece.own_bytes();
    clear_bytes_ += piece->size();
    own_bytes_ += own_bytes;
    clear_.push_back({std::move(piece), own_bytes});
  };
  if (!head.empty()) add(std::make_shared<const std::string>(std::move(head)));
  for (auto& piece : pieces) {
    if (!piece->empty()) add(std::move(piece));
  }
  EncryptMore();
  CountHeld();
}

void Socket::Encrypt(absl::string_view text) {
  const absl::Status written = tls_->Write(text);
  if (std::string out = tls_->TakeOutput(); !out.empty()) WriteRaw(std::move(out), {});
  if (!written.ok()) Break();
}

void Socket::EncryptMore() {
  std::string part;
  while (!clear_.empty() && queued_bytes_ < kEncryptedBytes && !closing_) {
    part.clear();
    while (!clear_.empty() && part.size() < kEncryptedPart) {
      const absl::string_view rest = clear_.front().piece->substr(clear_taken_);
      const absl::string_view taken = rest.substr(0, kEncryptedPart - part.size());
      part.append(taken.data(), taken.size());
      clear_taken_ += taken.size();
      clear_bytes_ -= taken.size();
      if (taken.size() < rest.size()) break;
      own_bytes_ -= clear_.front().own_bytes;
      clear_.pop_front();
      clear_taken_ = 0;
    }
    Encrypt(part);
  }
  if (clear_.empty() && std::exchange(ending_, false)) End();
}

void Socket::WriteRaw(std::string head, Pieces pieces) {
  absl::InlinedVector<uv_buf_t, 4> buffers = {Buffer(head)};
  size_t bytes = head.size();
  for (const auto& piece : pieces) {
    buffers.push_back(Buffer(*piece));
    bytes += piece->size();
  }
  // The socket takes most answers at once. A write that is told of when it is done costs libuv a
  // change of what it polls for, and has to be kept; an error is left to that one to tell.
  const int taken =
      uv_try_write(stream(), buffers.data(), static_cast<unsigned int>(buffers.size()));
  was_reset_ |= taken == UV_ECONNRESET || taken == UV_ETIMEDOUT;
  if (taken >= 0 && static_cast<size_t>(taken) == bytes) return;
  WriteLater(std::move(head), std::move(pieces), taken > 0 ? static_cast<size_t>(taken) : 0);
}

// All but the first `taken` bytes.
void Socket::WriteLater(std::string head, Pieces pieces, size_t taken) {
  auto output = std::make_unique<Output>();
  output->socket = shared_from_this();
  output->head = std::move(head);
  output->pieces = std::move(pieces);
  std::vector<uv_buf_t> buffers;
  buffers.reserve(1 + output->pieces.size());
  const auto add = [&](absl::string_view piece) {
    const size_t gone = std::min(taken, piece.size());
    taken -= gone;
    piece.remove_prefix(gone);
    if (piece.empty()) return;
    output->bytes += piece.size();
    buffers.push_back(Buffer(piece));
  };
  output->own_bytes = output->head.size();
  for (const auto& piece : output->pieces) output->own_bytes += piece.own_bytes();
  add(output->head);
  for (const auto& piece : output->pieces) add(*piece);
  output->request.data = output.get();
  queued_bytes_ += output->bytes;
  own_bytes_ += output->own_bytes;
  CountHeld();
  const int result =
      uv_write(&output->request, stream(), buffers.data(),
               static_cast<unsigned int>(buffers.size()), [](uv_write_t* request, int status) {
                 const std::unique_ptr<Output> done(static_cast<Output*>(request->data));
                 done->socket->OnRawWritten(*done, status);
               });
  if (result == 0) {
    output.release();
  } else {
    queued_bytes_ -= output->bytes;
    own_bytes_ -= output->own_bytes;
    Break();
  }
}

void Socket::OnRawWritten(const Output& output, int status) {
  queued_bytes_ -= output.bytes;
  own_bytes_ -= output.own_bytes;
  if (closing_) return;
  was_reset_ |= status < 0 && status != UV_EPIPE;
  if (status < 0 && (user_ == nullptr || !user_->ReadsAfterWriteError())) return Break();
  guest_->Act();
  EncryptMore();
  CountHeld();
  if (closing_) return;
  if (user_ != nullptr) user_->OnWritten();
}

void Socket::SetServed(bool served) {
  if (guest_ != nullptr) guest_->SetServed(served);
}

void Socket::SetHeld(size_t bytes) {
  user_bytes_ = bytes;
  CountHeld();
}

void Socket::CountHeld() {
  if (guest_ != nullptr) guest_->SetHeld(own_bytes_ + user_bytes_);
}

void Socket::End() {
  if (closing_) return;
  ending_ = !clear_.empty();
  if (ending_) return;
  if (tls_ != nullptr) {
    tls_->Close();
    ended_ = true;
    if (std::string out = tls_->TakeOutput(); !out.empty()) WriteRaw(std::move(out), {});
  }
  uv_shutdown(&shutdown_, stream(), nullptr);
}

void Socket::Close() {
  if (std::exchange(closing_, true)) return;
  guest_ = nullptr;
  if (patience_ != 0) executor_->Cancel(std::exchange(patience_, 0));
  if (tls_ != nullptr && user_ != nullptr) {
    // That nothing is missing; if the kernel does not take it at once, nobody will know.
    tls_->Close();
    const std::string out = tls_->TakeOutput();
    uv_buf_t buffer = Buffer(out);
    if (!out.empty() && queued_bytes_ == 0) uv_try_write(stream(), &buffer, 1);
  }
  uv_close(reinterpret_cast<uv_handle_t*>(&socket_), [](uv_handle_t* handle) {
    auto* socket = static_cast<Socket*>(handle->data);
    const auto self = std::move(socket->self_);
    socket->opened_ = nullptr;
    if (const auto user = std::move(socket->user_)) user->OnClosed();
    if (socket->failed_) std::exchange(socket->failed_, nullptr)();
  });
}

}  // namespace skiff::http
