#include "docker/daemon/parts.h"

#include "docker/build/build_endpoints.h"
#include "docker/containers/container_engine.h"
#include "docker/containers/container_routes.h"
#include "docker/files/file_routes.h"
#include "docker/images/image_endpoints.h"
#include "docker/networks/network_routes.h"
#include "docker/ports/port_publisher.h"
#include "docker/streams/attach_routes.h"
#include "docker/streams/exec_routes.h"
#include "docker/streams/log_routes.h"
#include "docker/streams/process_routes.h"
#include "docker/system/system_endpoints.h"
#include "docker/volumes/volume_routes.h"

namespace skiff::docker {

void AddParts(const Context& context, PartList* parts) {
  parts->Add<BuildEndpoints>(context);
  parts->Add<SystemEndpoints>(context, &parts->all());
  parts->Add<ImageEndpoints>(context);
  auto& containers = parts->Add<ContainerEngine>(context);
  auto& networks = parts->Add<NetworkRoutes>(context, &containers);
  parts->Add<PortPublisher>(context, &containers, &networks);
  parts->Add<VolumeRoutes>(context, &containers);
  parts->Add<LogRoutes>(context, &containers);
  parts->Add<AttachRoutes>(context, &containers);
  parts->Add<ExecRoutes>(context, &containers);
  parts->Add<ProcessRoutes>(context, &containers);
  parts->Add<FileRoutes>(context, &containers);
  // Parts that add ContainerHooks come before this one.
  parts->Add<ContainerRoutes>(context, &containers);
}

}  // namespace skiff::docker
