// The other members of a control plane as a source of images.
//
// Threads: any.
#pragma once

#include <string>

#include "apiserver/rest/server.h"
#include "base/certificate.h"
#include "runtime/image/image_puller.h"

namespace skiff::server {

// For the nodes inside `member`: fetches from the other members. `server` outlives the result.
runtime::ClusterImageSource ImagesOfOtherMembers(apiserver::Server* server, std::string member,
                                                 TlsIdentity api_authority);

}  // namespace skiff::server
