// down: an application ends.
#include <algorithm>
#include <ostream>
#include <utility>
#include <vector>

#include "cluster/model/keys.h"
#include "kvctl/apps/application_store.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_watch.h"
#include "kvctl/apps/volumes.h"

namespace keelson::kvctl {
namespace {

absl::StatusOr<std::vector<VolumeHome>> ItsVolumes(const Invocation& invocation,
                                                   const std::string& app,
                                                   const JsonValue& application) {
  const auto view = ReadCluster(invocation.client(), app);
  if (!view.ok()) return view.status();
  return VolumesOfApplication(*view, app, application);
}

// `known`: from when its containers ran, which may be newer than what their hosts tell.
ExitCode RemoveItsVolumes(Invocation& invocation, const std::string& app,
                          const JsonValue& application, std::vector<VolumeHome> known) {
  const auto told = ItsVolumes(invocation, app, application);
  if (!told.ok()) return invocation.Report(told.status());
  for (const VolumeHome& home : *told) {
    const bool is_known = std::any_of(known.begin(), known.end(), [&home](const VolumeHome& one) {
      return one.name == home.name && one.host.name == home.host.name;
    });
    if (!is_known) known.push_back(home);
  }
  const absl::Status status = RemoveVolumes(invocation, known);
  return status.ok() ? kOk : invocation.Report(status);
}

// Containers of an application that a store has forgotten which began anew: nothing but their
// allocations stands for them.
absl::Status RemoveForgotten(const Invocation& invocation, const std::string& app) {
  const auto view = ReadCluster(invocation.client(), app);
  if (!view.ok()) return view.status();
  for (const auto* const one : view->ContainersOf(app)) {
    const auto& [name, container] = *one;
    if (!container.allocation || container.allocation->adopted.empty()) continue;
    client::Txn txn;
    for (const std::string& key :
         {model::AllocationKey(name.host, name.id), model::PlaceKey(name.host, name.id)}) {
      txn.Then(client::Op::Delete(client::KeyRange::Key(key)));
    }
    const auto removed = invocation.client().kv().Commit(txn);
    if (!removed.ok()) return removed.status();
  }
  return absl::OkStatus();
}

ExitCode RunDown(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const client::Kv kv = invocation.client().kv();
  const auto stored = ReadApplication(kv, *app);
  if (!stored.ok()) return invocation.Report(stored.status());
  const bool with_volumes = invocation.flags().Bool("volumes") && stored->application() != nullptr;
  absl::StatusOr<std::vector<VolumeHome>> volumes = std::vector<VolumeHome>();
  if (with_volumes) volumes = ItsVolumes(invocation, *app, *stored->application());
  if (!volumes.ok()) return invocation.Report(volumes.status());
  const auto gone = kv.Delete(client::KeyRange::Key(model::WantedKey(*app)));
  if (!gone.ok()) return invocation.Report(gone.status());
  if (gone->deleted == 0) {
    const absl::Status status = RemoveForgotten(invocation, *app);
    if (!status.ok()) return invocation.Report(status);
  }
  const ExitCode code = FollowRemoval(invocation, *app);
  if (code != kOk) return code;
  if (with_volumes) {
    const ExitCode removed =
        RemoveItsVolumes(invocation, *app, *stored->application(), *std::move(volumes));
    if (removed == kOk) invocation.out() << *app << " is gone with its volumes\n";
    return removed;
  }
  invocation.out() << *app << " is gone; its volumes are kept\n";
  return kOk;
}

}  // namespace

std::vector<Command> DownCommands() {
  return {{.name = "down",
           .arguments = "",
           .summary = "Remove an application's containers",
           .details = "Volumes stay on their hosts, unless --volumes says otherwise.\n",
           .examples = "  kvctl down\n  kvctl down -p shop --volumes\n",
           .flags = WithProjectFlags({{.name = "volumes",
                                       .help = "remove its volumes, too, with all data in them",
                                       .fallback = "false",
                                       .short_name = "v"},
                                      TakenFlag("remove-orphans", FlagSpec::Kind::kBool, "true")}),
           .run = RunDown}};
}

}  // namespace keelson::kvctl
