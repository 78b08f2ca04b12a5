// Reports that a Catch2 case returns early, in the form that skips.py reads. Call these functions
// on the thread that runs the case.

#pragma once

#include <unistd.h>

#include <catch2/catch.hpp>
#include <iostream>

namespace skiff::support {

// Prints "SKIPPED: CASE: REASON" on a line of its own. The caller then returns.
inline void ReportSkip(const char* reason) {
  std::cout << "\nSKIPPED: " << Catch::getResultCapture().getCurrentTestName() << ": " << reason
            << "\n"
            << std::flush;
}

// Returns whether the process runs as root, and reports a skip if it does not.
inline bool RootOrSkip() {
  if (geteuid() == 0) return true;
  ReportSkip("needs root");
  return false;
}

}  // namespace skiff::support
