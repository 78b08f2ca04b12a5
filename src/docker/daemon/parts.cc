#include "docker/daemon/parts.h"

#include "docker/containers/container_engine.h"
#include "docker/containers/container_routes.h"
#include "docker/networks/network_routes.h"
#include "docker/ports/port_publisher.h"
#include "docker/system/system_endpoints.h"
#include "docker/volumes/volume_routes.h"

namespace skiff::docker {

void AddParts(const Context& context, PartList* parts) {
  parts->Add<SystemEndpoints>(context, &parts->all());
  auto& containers = parts->Add<ContainerEngine>(context);
  auto& networks = parts->Add<NetworkRoutes>(context, &containers);
  parts->Add<PortPublisher>(context, &containers, &networks);
  parts->Add<VolumeRoutes>(context, &containers);
  // Parts that add ContainerHooks come before this one.
  parts->Add<ContainerRoutes>(context, &containers);
}

}  // namespace skiff::docker
