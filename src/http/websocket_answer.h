// Streamed answers for clients that ask for a WebSocket where others get a long body: each Write is
// one message. Until it starts such an answer is as any other, so that refusals are plain HTTP.
//
//   const auto answer = AnswerInMessages(exchange, WebSocket::Form::kText);
//   answer->Start(head);
//   answer->Write({event});
//
// Threads: the server's loop.
#pragma once

#include <memory>

#include "http/message.h"
#include "http/websocket.h"

namespace skiff::http {

// `exchange` itself, if its client did not ask. A subprotocol that the client names says nothing
// about the messages.
std::shared_ptr<Exchange> AnswerInMessages(std::shared_ptr<Exchange> exchange,
                                           WebSocket::Form form);

// The same for a stream of bytes, whose subprotocols are `binary.k8s.io` and, for clients that only
// know text, `base64.binary.k8s.io`: each message is in Base64 by itself.
std::shared_ptr<Exchange> AnswerInBytes(std::shared_ptr<Exchange> exchange);

}  // namespace skiff::http
