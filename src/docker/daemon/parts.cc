#include "docker/daemon/parts.h"

#include "docker/system/system_endpoints.h"

namespace skiff::docker {

void AddParts(const Context& context, PartList* parts) {
  parts->Add<SystemEndpoints>(context, &parts->all());
}

}  // namespace skiff::docker
