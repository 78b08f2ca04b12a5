#include "cel/cel.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cel/checker.h"
#include "cel/evaluator.h"
#include "cel/literal_checks.h"
#include "cel/parser.h"
#include "cel/planner.h"

namespace skiff::cel {
namespace {

constexpr int64_t kStepsOfCost = 10;  // See Arena::Step.
constexpr int64_t kFreeSteps = 100;   // Short work costs what it does in Kubernetes.

}  // namespace

struct Program::Rep {
  std::string source;
  std::vector<Variable> variables;
  Arena arena;  // What the constants stand on.
  ExprPtr root;
  Checked checked;
};

Program::Program(std::unique_ptr<const Rep> rep) : rep_(std::move(rep)) {}
Program::~Program() = default;

absl::StatusOr<std::shared_ptr<const Program>> Program::Compile(
    absl::string_view expression, const std::vector<Variable>& variables, bool patch_types) {
  auto rep = std::make_unique<Rep>();
  rep->source = std::string(expression);
  rep->variables = variables;
  Issues issues(rep->source);
  rep->root = Parse(rep->source, &rep->arena, &issues);
  if (rep->root != nullptr) rep->checked = Check(variables, rep->root.get(), &issues, patch_types);
  if (issues.empty()) CheckLiterals(*rep->root, &rep->arena, &issues);
  if (!issues.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("compilation failed: ", issues.ToStatus().message()));
  }
  if (const absl::Status planned = Plan(rep->root.get(), &rep->arena); !planned.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("program instantiation failed: ", planned.message()));
  }
  return std::shared_ptr<const Program>(new Program(std::move(rep)));
}

const Type& Program::type() const { return rep_->root->type; }

bool Program::Uses(absl::string_view variable) const {
  for (size_t i = 0; i < rep_->variables.size(); ++i) {
    if (rep_->variables[i].name == variable) return rep_->checked.used[i];
  }
  return false;
}

absl::StatusOr<Value> Program::Evaluate(absl::Span<const Value> variables, Arena* arena,
                                        int64_t* budget) const {
  SKIFF_CHECK(variables.size() == rep_->variables.size());
  const Arena::Nesting nesting(arena, rep_->root->height);
  if (nesting.too_deep()) {
    return absl::InvalidArgumentError("expressions that use one another are nested too deep");
  }
  const size_t steps_before = arena->steps();
  Evaluator evaluator(variables, rep_->checked.slots, arena);
  const Value value = evaluator.Run(*rep_->root);
  const auto steps = static_cast<int64_t>(arena->steps() - steps_before);
  *budget -= std::max(evaluator.cost(), (steps - kFreeSteps) / kStepsOfCost);
  if (evaluator.exhausted()) {
    return absl::ResourceExhaustedError("operation cancelled: actual cost limit exceeded");
  }
  if (value.is_error()) return absl::InvalidArgumentError(value.text());
  return value;
}

}  // namespace skiff::cel
