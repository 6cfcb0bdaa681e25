#include "cluster/mirror/outsiders.h"

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/volume_api.h"

namespace keelson::mirror {

Future<Done> CheckNoOutsider(const Context& context, Device device, Contents contents) {
  const DriverCall check = [device](Driver& driver) { return driver.CheckNoOpenFiles(device); };
  KEELSON_AWAIT_OK(context.drive(check));
  // A move is the way off a host whose engine has failed.
  if (model::HasFailed(context.host.conditions().engine)) co_return Done();
  KEELSON_AWAIT_RESULT(containers, context.link.Run(engine::ListAllMounts()));
  if (!containers.ok()) co_return Done();
  for (const engine::ContainerMounts& container : *containers) {
    if (container.has_exited || container.labels.contains(engine::kAllocationLabel)) continue;
    for (const engine::ActualMount& mount : container.mounts) {
      if (!mount.volume || !contents.contains(*mount.volume)) continue;
      co_return absl::FailedPreconditionError(absl::StrCat(
          "the container ", container.name, " uses ", *mount.volume, "; stop or remove it"));
    }
  }
  co_return Done();
}

}  // namespace keelson::mirror
