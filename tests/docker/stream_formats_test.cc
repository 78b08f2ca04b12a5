// The pure parts of logs, attach, top, stats, archives and commit.
#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "docker/files/file_formats.h"
#include "docker/streams/process_formats.h"
#include "docker/streams/stream_format.h"

namespace skiff::docker {
namespace {

using std::string_literals::operator""s;

constexpr char kLogRecords[] =
    "2026-01-01T00:00:01.000000000Z stdout P a\n"
    "2026-01-01T00:00:02.000000000Z stderr F \n"
    "2026-01-01T00:00:03.000000000Z stdout F b c\n";

TEST_CASE("log records become frames, wherever the input is cut") {
  LogFormatter formatter({});
  std::string out;
  for (const char byte : std::string(kLogRecords)) out += formatter.Format({&byte, 1});
  CHECK(out == "\1\0\0\0\0\0\0\1a\2\0\0\0\0\0\0\1\n\1\0\0\0\0\0\0\4b c\n"s);
}

TEST_CASE("a line has one timestamp, and a log ends after until") {
  CHECK(LogFormatter({.raw = true, .timestamps = true}).Format(kLogRecords) ==
        "2026-01-01T00:00:01.000000000Z a2026-01-01T00:00:02.000000000Z \nb c\n");
  LogFormatter limited({.raw = true, .until = absl::FromUnixSeconds(1767225602)});
  CHECK(limited.Format(kLogRecords) == "a\n");
  CHECK(limited.done());
}

TEST_CASE("detach keys") {
  struct Row {
    std::string keys;
    std::vector<std::string> input;
    std::string passed;
    bool detached;
  };
  const Row rows[] = {{"", {"a\x10", "\x11z"}, "a", true},
                      {"", {"\x10", "z"}, "\x10z", false},
                      {"", {"\x10\x10\x11"}, "\x10", true},
                      {"ctrl-@,x", {"x\0x"s}, "x", true},
                      {"DEL", {"\x10\x11"}, "\x10\x11", false}};
  for (const Row& row : rows) {
    DetachKeys keys = DetachKeys::Parse(row.keys).value();
    std::string passed;
    for (const std::string& piece : row.input) passed += keys.Filter(piece);
    CHECK(passed == row.passed);
    CHECK(keys.detached() == row.detached);
  }
  for (const char* bad : {"ctrl-1", "ab", "a,,b", "ctrl-"}) CHECK(!DetachKeys::Parse(bad).ok());
}

TEST_CASE("top has the columns of ps") {
  constexpr char kReport[] =
      "pid=7\tppid=1\tuser=root\tstate=S\tterminal=34818\tcpu_ms=61000\tage_ms=122000\t"
      "virtual_kib=9\tresident_kib=5\tmachine_kib=100\tname=sh\targs=sh -c a=b\n";
  const std::pair<const char*, const char*> rows[] = {
      {"", R"({"Titles":["UID","PID","PPID","C","STIME","TTY","TIME","CMD"],"Processes":)"
           R"([["root","7","1","50","00:07","pts/2","00:01:01","sh -c a=b"]]})"},
      {"waux", R"({"Titles":["USER","PID","%CPU","%MEM","VSZ","RSS","TTY","STAT","START","TIME",)"
               R"("COMMAND"],"Processes":[["root","7","50.0","5.0","9","5","pts/2","S","00:07",)"
               R"("1:01","sh -c a=b"]]})"},
      {"-eopid,comm=N -o etime",
       R"({"Titles":["PID","N","ELAPSED"],"Processes":[["7","sh","02:02"]]})"}};
  const absl::Time now = absl::FromUnixSeconds(600);
  for (const auto& [options, reply] : rows) {
    CHECK(FormatProcesses(kReport, options, now).value().ToString() == reply);
  }
  for (const char* bad : {"-Z", "-o wchan"}) {
    CHECK(absl::StrContains(std::string(FormatProcesses("", bad, now).status().message()), bad));
  }
}

TEST_CASE("stats carry the previous sample, and no limit means the machine's memory") {
  const Json first = FormatStats("cpu.total_ns 5\nmachine.memory 100\n", absl::UnixEpoch(), Json());
  const Json second =
      FormatStats("machine.memory 100\nmemory.limit 40\nnet.eth0.0 3\nnet.eth0.8 4\n",
                  absl::FromUnixSeconds(1), first);
  CHECK(first.Find("memory_stats")->TextOf("limit") == "100");
  CHECK(second.Find("memory_stats")->TextOf("limit") == "40");
  CHECK(second.TextOf("preread") == first.TextOf("read"));
  CHECK(second.Find("precpu_stats")->Find("cpu_usage")->TextOf("total_usage") == "5");
  CHECK(second.Find("networks")->Find("eth0")->TextOf("tx_bytes") == "4");
}

TEST_CASE("a path's description has Go's mode bits") {
  const Json directory = FormatPathStat("/tmp/", "17407 40 0 ").value();
  CHECK(directory.TextOf("name") == "tmp");
  CHECK(directory.TextOf("mode") == "2148532735");
  const Json link = FormatPathStat("/l", "41471 3 0 /a b").value();
  CHECK(link.TextOf("mode") == "134218239");
  CHECK(link.TextOf("linkTarget") == "/a b");
  CHECK(!FormatPathStat("/", "").ok());
}

TEST_CASE("a commit adds its body and its changes to the container's config") {
  const Json config = Json::Parse(R"({"Env":["A=1","B=1"],"Cmd":["old"],"User":"u"})").value();
  const Json body = Json::Parse(R"({"Env":["B=2"],"Entrypoint":["new"],"User":""})").value();
  CHECK(CommittedConfig(config, body, {"ENV C=3"}).value() ==
        Json::Parse(R"({"Env":["A=1","B=2","C=3"],"Entrypoint":["new"],"User":"u"})").value());
  CHECK(!CommittedConfig(config, Json::Parse(R"({"Unknown":1})").value(), {}).ok());
}

}  // namespace
}  // namespace skiff::docker
