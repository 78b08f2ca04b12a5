// Feeds every decoder its corpus and mutations of it, all from one seed (README.md):
//
//   skiff_fuzz RUNS SEED [TARGET [FOLDER]]   so many mutations a target
//   skiff_fuzz TARGET FILE                   one input again
//
// An input that breaks something, takes seconds or a gigabyte ends the program and is left in
// fuzz-TARGET.
#include <fcntl.h>
#include <google/protobuf/stubs/logging.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "base/rng.h"
#include "tests/fuzz/coverage.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/network.h"

namespace skiff::fuzz {
namespace {

namespace fs = std::filesystem;

constexpr rlim_t kMemoryBytes = rlim_t{2} << 30;  // Address space; a sanitizer needs more.
constexpr int kSeconds = 5;                       // Of CPU, for one input.
constexpr size_t kMaxInput = 64 << 10;

struct Target {
  const char* name;
  void (*run)(absl::string_view);
  const char* fixtures;  // What Kubernetes wrote is a corpus, too: tests/api/fixtures/*.
};
constexpr Target kTargets[] = {
    {"json", Json, ".json"},
    {"protobuf", Protobuf, ".pb"},
    {"yaml", Yaml, ".yaml"},
    {"patch", Patch, nullptr},
    {"apply", Apply, nullptr},
    {"text", Text, nullptr},
    {"cel", Cel, nullptr},
    {"http", Http, nullptr},
    {"websocket", WebSocket, nullptr},
    {"spdy", Spdy, nullptr},
    {"compose", Compose, nullptr},
    {"ingress1", IngressHttp1, nullptr},
    {"ingress2", IngressHttp2, nullptr},
    {"dns", Dns, nullptr},
};

// What runs, for the handler of signals, which may do little more than write.
std::string current_file;
absl::string_view current_input;

void KeepInput(int number) {
  const int file = open(current_file.c_str(), O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0644);
  const bool kept = write(file, current_input.data(), current_input.size()) >= 0 &&
                    write(STDERR_FILENO, current_file.data(), current_file.size()) >= 0 &&
                    write(STDERR_FILENO, " has the input\n", 15) >= 0;
  std::signal(number, kept ? SIG_DFL : SIG_IGN);
  std::raise(number);
  _exit(1);
}

// Returns the CPU time that it took.
double Run(const Target& target, const std::string& input) {
  current_file = std::string("fuzz-") + target.name;
  current_input = input;
  const itimerval limit = {{0, 0}, {kSeconds, 0}};
  const itimerval none = {};
  itimerval left = {};
  setitimer(ITIMER_PROF, &limit, nullptr);
  target.run(input);
  setitimer(ITIMER_PROF, &none, &left);
  return kSeconds - static_cast<double>(left.it_value.tv_sec) -
         static_cast<double>(left.it_value.tv_usec) / 1e6;
}

std::string Read(const fs::path& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return text.str();
}

// What an earlier run found, the smallest first.
std::vector<fs::path> FoundIn(const fs::path& folder) {
  std::vector<fs::path> paths;
  for (const auto& entry : fs::directory_iterator(folder)) paths.push_back(entry.path());
  std::sort(paths.begin(), paths.end(), [](const fs::path& a, const fs::path& b) {
    return std::pair(fs::file_size(a), a) < std::pair(fs::file_size(b), b);
  });
  return paths;
}

std::vector<std::string> CorpusOf(const Target& target) {
  const fs::path tests = fs::path(SKIFF_SOURCE_DIR) / "tests";
  std::vector<fs::path> paths;
  for (const auto& entry : fs::directory_iterator(tests / "fuzz/corpus")) {
    if (entry.path().extension() == std::string(".") + target.name) paths.push_back(entry.path());
  }
  for (const auto& entry : fs::directory_iterator(tests / "api/fixtures")) {
    if (target.fixtures != nullptr && entry.path().extension() == target.fixtures) {
      paths.push_back(entry.path());
    }
  }
  std::sort(paths.begin(), paths.end());  // The same runs whatever the order of a directory.
  std::vector<std::string> out;
  for (const fs::path& path : paths) out.push_back(Read(path));
  std::ifstream found(tests / "fuzz/found" / (std::string(target.name) + ".txt"));  // See keep.py.
  std::string input;
  for (std::string line; std::getline(found, line);) {
    if (absl::CUnescape(line, &input)) out.push_back(input);
  }
  return out;
}

class Mutator {
 public:
  // `corpus` may grow meanwhile.
  Mutator(const std::vector<std::string>& corpus, uint64_t seed) : corpus_(corpus), rng_(seed) {}

  std::string Next() {
    std::string out = Any();
    for (size_t changes = 1 + Below(4); changes > 0; --changes) Change(&out);
    return out.substr(0, kMaxInput);
  }

 private:
  size_t Below(size_t bound) { return rng_.Below(bound); }
  const std::string& Any() { return corpus_[Below(corpus_.size())]; }

  // The word, the string or the whole in brackets that begins there: so that much of what comes
  // out is well-formed.
  static size_t SizeAt(absl::string_view text, size_t at) {
    const size_t begin = at;
    int depth = 0;
    for (; at < text.size(); ++at) {
      const char c = text[at];
      if (c == '"') {
        for (++at; at < text.size() && text[at] != '"'; ++at) at += text[at] == '\\' ? 1 : 0;
      } else if (c == '{' || c == '[' || c == '(') {
        ++depth;
      } else if (c == '}' || c == ']' || c == ')') {
        --depth;
      } else if (depth == 0 && absl::ascii_isalnum(c)) {
        while (at + 1 < text.size() && absl::ascii_isalnum(text[at + 1])) ++at;
      }
      if (depth <= 0) break;
    }
    return std::min(at + 1, text.size()) - begin;
  }
  std::string Piece() {
    static const std::string kOdd[] = {"0",       "-1",   "9223372036854775808",
                                       "1e400",   "null", "{}",
                                       "[]",      "\"\"", "true",
                                       "1.5",     "\xff", "\r\n",
                                       "\\u0000", "$",    std::string(1, '\0')};
    if (Below(8) == 0) return kOdd[Below(std::size(kOdd))];
    const std::string& from = Any();
    const size_t at = Below(from.size() + 1);
    return from.substr(at, Below(4) == 0 ? Below(64) : SizeAt(from, at));
  }

  void Change(std::string* text) {
    const size_t at = Below(text->size() + 1);
    switch (Below(8)) {
      case 0:
        if (at < text->size()) (*text)[at] = static_cast<char>((*text)[at] ^ (1 << Below(8)));
        return;
      case 1:
        text->erase(at, SizeAt(*text, at));
        return;
      case 2:
        text->insert(at, Piece());
        return;
      case 3: {  // Deep, or long.
        const std::string piece = text->substr(at, 1 + Below(16));
        std::string many;
        for (size_t left = size_t{1} << Below(12); left > 0; --left) many += piece;
        text->insert(at, many);
        return;
      }
      default:
        text->replace(at, SizeAt(*text, at), Piece());
    }
  }

  const std::vector<std::string>& corpus_;
  Rng rng_;
};

// An input that leads further than those before it is changed further; `folder`, if any, keeps it
// for the next run, which removes what no longer does.
void Fuzz(const Target& target, uint64_t runs, uint64_t seed, const fs::path& folder) {
  std::vector<std::string> corpus = CorpusOf(target);
  double longest = 0;
  for (const std::string& input : corpus) longest = std::max(longest, Run(target, input));
  const bool sees = WentFurther();  // Else every input would seem to lead nowhere.
  for (const fs::path& path : folder.empty() ? std::vector<fs::path>() : FoundIn(folder)) {
    std::string input = Read(path);
    longest = std::max(longest, Run(target, input));
    if (WentFurther() || !sees) {
      corpus.push_back(std::move(input));
    } else {
      fs::remove(path);
    }
  }
  Mutator mutator(corpus, seed);
  for (uint64_t i = 0; i < runs; ++i) {
    std::string input = mutator.Next();
    longest = std::max(longest, Run(target, input));
    if (!WentFurther()) continue;
    if (!folder.empty()) {
      const std::string name = std::to_string(seed) + "-" + std::to_string(i);
      std::ofstream(folder / name, std::ios::binary) << input;
    }
    corpus.push_back(std::move(input));
  }
  std::printf("%s: %zu inputs, %llu mutations, the slowest took %.0f ms\n", target.name,
              corpus.size(), static_cast<unsigned long long>(runs), longest * 1000);
  std::fflush(stdout);
}

int Main(const std::vector<std::string>& arguments) {
  for (const int number : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGPROF}) {
    std::signal(number, KeepInput);
  }
  uint64_t runs = 0;
  uint64_t seed = 0;
  const bool many = arguments.size() >= 2 && absl::SimpleAtoi(arguments[0], &runs) &&
                    absl::SimpleAtoi(arguments[1], &seed);
  bool known = false;
  for (const Target& target : kTargets) {
    if (many && (arguments.size() == 2 || arguments[2] == target.name)) {
      known = true;
      Fuzz(target, runs, seed, arguments.size() > 3 ? arguments[3] : "");
    } else if (!many && arguments.size() == 2 && arguments[0] == target.name) {
      known = true;
      Run(target, Read(arguments[1]));
    }
  }
  if (!known) std::cerr << "skiff_fuzz RUNS SEED [TARGET [FOLDER]], or TARGET FILE\n";
  return known ? 0 : 2;
}

}  // namespace
}  // namespace skiff::fuzz

int main(int argc, char** argv) {
  google::protobuf::SetLogHandler(nullptr);  // It tells of every input that is none.
#ifndef SKIFF_SANITIZED
  const rlimit memory = {skiff::fuzz::kMemoryBytes, skiff::fuzz::kMemoryBytes};
  setrlimit(RLIMIT_AS, &memory);
#endif
  return skiff::fuzz::Main({argv + 1, argv + argc});
}
