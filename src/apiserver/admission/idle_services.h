// IdleServices: checks a Service's idle time and its author's right to scale workloads, and
// interprets writes of the replica count of a sleeping workload.
//
// Threads: any; pure.
#pragma once

#include "apiserver/admission/admission.h"

namespace skiff::apiserver {

AdmissionPlugin IdleServices();

}  // namespace skiff::apiserver
