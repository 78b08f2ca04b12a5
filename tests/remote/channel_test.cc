// The framed stream between an API server and a kubelet, on a virtual clock.
#include "streaming/channel.h"

#include <catch2/catch.hpp>

#include "api/errors.h"
#include "base/sim_executor.h"

namespace skiff::streaming {
namespace {

struct Side {
  explicit Side(Executor* loop) : channel(std::make_shared<Channel>(loop)) {}
  ~Side() { channel->Close(); }

  std::shared_ptr<Channel> channel;
  std::string data;
  int ends = 0;
  int drains = 0;
  absl::Status broken;
};

struct Pair {
  Pair() {
    Connect(&sender, &receiver);
    Connect(&receiver, &sender);
  }

  void Connect(Side* own, Side* peer) {
    own->channel->Start({[this, peer](const std::string& bytes) {
                           if (cut) return;
                           // Two pieces, so that frames arrive split.
                           loop->Post([peer, bytes] {
                             peer->channel->OnBytes(bytes.substr(0, 3));
                             peer->channel->OnBytes(bytes.substr(3));
                           });
                         },
                         [own](FrameType type, const std::string& payload) {
                           own->ends += type == FrameType::kEnd ? 1 : 0;
                           if (type == FrameType::kData) own->data += payload;
                         },
                         [own] { ++own->drains; },
                         [own](absl::Status why) { own->broken = std::move(why); }});
  }

  Simulation sim{1};
  std::unique_ptr<Executor> loop = sim.NewLoop();
  Side sender{loop.get()};
  Side receiver{loop.get()};
  bool cut = false;
};

TEST_CASE("a paused receiver holds the sender back for as long as it likes") {
  Pair pair;
  pair.receiver.channel->Pause(true);
  std::string sent;
  for (bool more = true; more; pair.sim.RunDue()) {
    const std::string piece(300 << 10, static_cast<char>('a' + sent.size() % 7));
    sent += piece;
    more = pair.sender.channel->Send(FrameType::kData, piece);
    REQUIRE(sent.size() < (2U << 20));
  }
  pair.sim.RunFor(absl::Hours(1));
  CHECK(pair.receiver.data.empty());
  CHECK(pair.sender.drains == 0);
  CHECK(pair.sender.broken.ok());
  pair.receiver.channel->Pause(false);
  pair.sim.RunDue();
  CHECK((pair.receiver.data == sent));
  CHECK(pair.sender.drains == 1);
}

TEST_CASE("frames that arrived before a disconnect are delivered first") {
  Pair pair;
  pair.receiver.channel->Pause(true);
  pair.sender.channel->Send(FrameType::kData, "last words");
  pair.sender.channel->Send(FrameType::kEnd, EncodeEnd(0));
  pair.sim.RunDue();
  pair.receiver.channel->OnDisconnected(absl::UnavailableError("closed"));
  CHECK(pair.receiver.broken.ok());
  pair.receiver.channel->Pause(false);
  pair.sim.RunDue();
  CHECK(pair.receiver.data == "last words");
  CHECK(pair.receiver.ends == 1);
  CHECK(absl::IsUnavailable(pair.receiver.broken));
}

TEST_CASE("both sides notice a silent link within a minute") {
  Pair pair;
  pair.cut = true;
  pair.sim.RunFor(absl::Minutes(1));
  CHECK(absl::IsUnavailable(pair.sender.broken));
  CHECK(absl::IsUnavailable(pair.receiver.broken));
}

TEST_CASE("the final frame keeps exit codes and errors") {
  CHECK(DecodeEnd(EncodeEnd(137)).value() == 137);
  const absl::Status plain = absl::FailedPreconditionError("no such program");
  CHECK(DecodeEnd(EncodeEnd(plain)).status() == plain);
  const absl::Status detailed = api::BadRequest("address not allowed");
  CHECK(DecodeEnd(EncodeEnd(detailed)).status() == detailed);
  CHECK(absl::IsInternal(DecodeEnd("").status()));
}

}  // namespace
}  // namespace skiff::streaming
