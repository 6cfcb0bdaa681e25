#include "kvctl/apps/swarm_flag.h"

#include "client/keelson/upgrade.h"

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
  constexpr uint32_t kFirstVersion = 7;
  const auto upgrade = client::Upgrade(session.context().client.kv().core()).Status();
  if (upgrade.ok() && upgrade->cluster_version >= kFirstVersion)
    return control::SwarmChoice{.follow = true};
  if (!upgrade.ok() && !absl::IsUnimplemented(upgrade.status())) return upgrade.status();
  return control::Refused(absl::FailedPreconditionError(
      "the previous release does not know --swarm; run `kvctl upgrade --finalize` first"));
}

}  // namespace keelson::kvctl
