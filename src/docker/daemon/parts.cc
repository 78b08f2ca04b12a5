#include "docker/daemon/parts.h"

#include "docker/containers/container_engine.h"
#include "docker/containers/container_routes.h"
#include "docker/system/system_endpoints.h"

namespace skiff::docker {

void AddParts(const Context& context, PartList* parts) {
  parts->Add<SystemEndpoints>(context, &parts->all());
  auto& containers = parts->Add<ContainerEngine>(context);
  // Parts that add ContainerHooks come before this one.
  parts->Add<ContainerRoutes>(context, &containers);
}

}  // namespace skiff::docker
