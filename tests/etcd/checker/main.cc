// Checks a recorded history for linearizability. Each line of standard input is one operation:
//
//   CLIENT read|write|delete KEY IF_REVISION VALUE REVISION CALL REPLY done|refused|unknown
//
// A dash stands for no condition or no value.
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "tests/sim/linearizability.h"

int main() {
  using skiff::sim::Operation;
  std::vector<Operation> history;
  Operation read;
  std::string kind;
  std::string condition;
  std::string value;
  std::string outcome;
  while (std::cin >> read.client >> kind >> read.key >> condition >> value >> read.revision >>
         read.call >> read.reply >> outcome) {
    Operation& operation = history.emplace_back(read);
    if (kind == "write") operation.kind = Operation::Kind::kWrite;
    if (kind == "delete") operation.kind = Operation::Kind::kDelete;
    if (condition != "-") operation.if_revision = std::strtoull(condition.c_str(), nullptr, 10);
    if (value != "-") operation.value = value;
    if (outcome == "refused") operation.outcome = Operation::Outcome::kRefused;
    if (outcome == "unknown") operation.outcome = Operation::Outcome::kUnknown;
  }
  if (!std::cin.eof()) {
    std::cout << "line " << history.size() + 1 << " is malformed\n";
    return 2;
  }
  const skiff::sim::Verdict verdict = skiff::sim::CheckLinearizable(history);
  if (verdict.kind != skiff::sim::Verdict::Kind::kLinearizable) {
    std::cout << verdict.explanation << "\n";
    return 1;
  }
  std::cout << history.size() << " operations are linearizable\n";
  return 0;
}
