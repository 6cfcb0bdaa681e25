#include "cluster/discovery/failed_starts.h"

#include "absl/strings/match.h"
#include "base/await.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/foreign_api.h"

namespace keelson::discovery {

bool HasMissedDriver(const engine::Container& container) {
  if (container.is_active() ||
      (container.policy != "always" && container.policy != "unless-stopped"))
    return false;
  // The socket is missing, nobody listens on it, or the driver has not read the engine yet.
  for (const char* const cause :
       {R"(plugin "keelson" not found)", "keelson.sock", "kvagent does not know the addresses"}) {
    if (absl::StrContains(container.error, cause)) return true;
  }
  return false;
}

client::Future<client::Done> RepeatFailedStarts(engine::Link& link) {
  KEELSON_AWAIT_VALUE(ids, link.Run(engine::ListExitedForeignContainers()));
  for (const std::string& id : ids) {
    KEELSON_AWAIT_RESULT(container, link.Run(engine::InspectContainer(id)));
    // The engine keeps the cause of a further failure for `docker inspect`.
    if (container.ok() && HasMissedDriver(*container))
      KEELSON_AWAIT(link.Run(engine::StartContainer(id)));
  }
  co_return client::Done();
}

}  // namespace keelson::discovery
