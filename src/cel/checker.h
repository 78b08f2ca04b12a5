// Gives every part of an expression its type, every name its variable and every call the functions
// that it may mean.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "cel/issues.h"
#include "cel/syntax.h"

namespace skiff::cel {

struct Checked {
  std::vector<bool> used;  // By variable.
  int slots = 0;           // Variables, and those of the folds that are open at once.
};

// What does not fit is reported.
Checked Check(const std::vector<Variable>& variables, Expr* expression, Issues* issues,
              bool patch_types = false);

}  // namespace skiff::cel
