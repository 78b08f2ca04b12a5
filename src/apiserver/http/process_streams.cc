#include "apiserver/http/process_streams.h"

#include <map>
#include <utility>

#include "http/spdy.h"

namespace skiff::apiserver::http {
namespace {

constexpr absl::string_view kStreamProtocols[] = {"v4.channel.k8s.io", "v3.channel.k8s.io",
                                                  "v2.channel.k8s.io"};

class ProcessStreams final : public ProcessSession, public SpdyUser {
 public:
  ProcessStreams(std::shared_ptr<Spdy> spdy, Executor* loop, ProcessPlace place)
      : ProcessSession(loop, std::move(place)), spdy_(std::move(spdy)) {
    const bool resizes = request().tty && spdy_->protocol() != "v2.channel.k8s.io";
    streams_["error"] = 0;
    if (request().stdin) streams_["stdin"] = 0;
    if (request().stdout) streams_["stdout"] = 0;
    if (request().stderr) streams_["stderr"] = 0;
    if (resizes) streams_["resize"] = 0;
    missing_ = streams_.size();
  }

 private:
  void OnStream(uint32_t id, const SpdyHeaders& headers) override {
    const auto type = headers.find("streamtype");
    const auto stream = type == headers.end() ? streams_.end() : streams_.find(type->second);
    if (stream == streams_.end() || stream->second != 0) return spdy_->Reset(id);
    stream->second = id;
    if (--missing_ == 0) Begin();
  }
  void OnData(uint32_t id, std::string data) override {
    // Nobody would hold back what comes before there is a process to take it.
    if (missing_ != 0) return spdy_->Close();
    if (Is(id, "stdin")) TakeInput(std::move(data));
    if (Is(id, "resize")) TakeSizes(data);
  }
  void OnDataEnd(uint32_t id) override {
    if (Is(id, "stdin")) EndInput();
  }
  void OnReset(uint32_t id) override { OnDataEnd(id); }
  void OnWritten() override { OutputTaken(); }
  void OnClosed() override { HangUp(); }

  bool Is(uint32_t id, absl::string_view type) const {
    const auto stream = streams_.find(type);
    return stream != streams_.end() && stream->second == id;
  }

  void SendOutput(Output from, std::string data) override {
    const auto stream = streams_.find(from == Output::kStdout ? "stdout" : "stderr");
    if (stream != streams_.end()) spdy_->Send(stream->second, std::move(data));
  }
  size_t queued_bytes() const override { return spdy_->queued_bytes(); }
  void PauseInput(bool paused) override { spdy_->PauseInput(paused); }

  // The connection is the client's to close: it may lose what it has not yet read otherwise.
  void End(const metav1::Status& status) override {
    spdy_->Send(streams_["error"], ReportOf(status, spdy_->protocol()));
    for (const auto& [type, id] : streams_) spdy_->EndData(id);
    PauseInput(false);
  }

  const std::shared_ptr<Spdy> spdy_;
  std::map<std::string, uint32_t, std::less<>> streams_;  // 0: not opened yet.
  size_t missing_ = 0;
};

}  // namespace

void ServeProcessStreams(Exchange& exchange, Executor* loop, ProcessPlace place) {
  auto spdy = Spdy::Accept(exchange, kStreamProtocols);
  if (spdy == nullptr) return;
  spdy->Use(std::make_shared<ProcessStreams>(spdy, loop, std::move(place)));
}

}  // namespace skiff::apiserver::http
