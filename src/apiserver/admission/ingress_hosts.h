// ExclusiveIngressHosts: with the option ingress_exclusive_hosts, rejects an Ingress that adds a
// host of another namespace. The proxy decides by the age of Ingresses, so without this plugin an
// edit of an old Ingress could take a host over.
//
// Threads: any.
#pragma once

#include "apiserver/admission/admission.h"

namespace skiff::apiserver {

absl::Status CheckIngressHosts(const AdmissionRequest& request,
                               const google::protobuf::Message* object);

}  // namespace skiff::apiserver
