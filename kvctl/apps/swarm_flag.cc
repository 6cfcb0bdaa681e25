#include "kvctl/apps/swarm_flag.h"

#include "base/try.h"
#include "cluster/control/finalized.h"

namespace keelson::kvctl {

FlagSpec SwarmFlag() {
  return {
      .name = "swarm",
      .help = "read the file as `docker stack deploy` does; later runs keep it until --swarm=false",
      .fallback = "false"};
}

absl::StatusOr<control::SwarmChoice> SwarmChoiceOf(const Session& session) {
  const ParsedFlags& flags = session.invocation().flags();
  if (!flags.Has("swarm")) return control::SwarmChoice();
  if (!flags.Given("swarm")) return control::SwarmChoice{.suggest = true};
  if (!flags.Bool("swarm")) return control::SwarmChoice{.follow = false};
  // After a return to release d3e5289, its agents would leave the templates as they are.
  KEELSON_TRY(control::RequireFinalized(session.context().client,
                                        "the previous release does not know --swarm"));
  return control::SwarmChoice{.follow = true};
}

}  // namespace keelson::kvctl
