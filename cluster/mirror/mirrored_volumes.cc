#include "cluster/mirror/mirrored_volumes.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/mirror/controllers/controller.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/mirror/controllers/transitions.h"
#include "cluster/model/inventory.h"
#include "cluster/model/move.h"

namespace keelson::mirror {
namespace {

// Whether the host will not mount the mirror unless a user or a fail-over changes something.
bool IsHopeless(const model::ClusterView& view, const std::string& name, const std::string& host) {
  const model::Mirror* const record = FindMirror(view, name);
  if (record == nullptr) return false;
  if (!record->formatted) return !record->copy;
  return record->primary == host && mirror::IsUnfit(FindMirrorReport(view, name, host), *record);
}

// Release 8a4b631 fills such a directory when it creates it. It is converted afterwards.
bool IsFilledFromStore(const model::Allocation& allocation, const std::string& volume) {
  return absl::c_any_of(allocation.spec->mounts, [&volume](const model::MountSpec& mount) {
    return mount.type == model::MountType::kData && mount.source == volume && !mount.content;
  });
}

agent::Trash::Source TrashSourceOf(const std::string& mount_point, const std::string& volume,
                                   const Content& content) {
  agent::Trash::Source source{.transfer = agent::TrashFiles::Transfer::kCopy};
  source.volume.name = volume;
  source.volume.is_directory = content.kind == model::DataKind::kProjectDirectory;
  source.volume.labels = content.labels;
  source.files.data = DataPath(mount_point, volume);
  source.files.deliveries = agent::DirectoryOf(source.files.data) + "/delivered";
  return source;
}

}  // namespace

MirroredVolumes::MirroredVolumes(const Context& context, const Replicas& replicas)
    : context_(context),
      replicas_(replicas),
      aliases_(context),
      outdated_(context, replicas, aliases_) {
  context.host.volumes().SetMirrorHooks(
      {.prepare = std::bind_front(&MirroredVolumes::Prepare, this)});
  context.host.volumes().trash()->SetMirrorRemover(std::bind_front(&MirroredVolumes::Remove, this));
  context.host.ledger().SetFindMirror(std::bind_front(&Aliases::MirrorOf, &aliases_));
}

Future<Done> MirroredVolumes::Prepare(const model::Allocation& allocation,
                                      const model::DataMount& mount) {
  if (mount.kind == model::DataKind::kHostPath || allocation.slot.is_global()) co_return Done();
  while (sweeping_ == mount.name) KEELSON_AWAIT(context_.loop().Sleep(absl::Milliseconds(20)));
  agent::VolumeLedger& ledger = context_.host.ledger();
  const std::optional<model::Volume> known = ledger.Known(mount.name);
  if (!known || known->removed || ledger.PendingOf(allocation, mount.name)) {
    const bool matters = allocation.mirrored || !replicas_.empty() || aliases_.MirrorOf(mount.name);
    if (matters && !ledger.AwaitedHost()) KEELSON_AWAIT_OK(PrepareNew(allocation, mount));
  } else if (known->host == context_.name() && known->mirror) {
    KEELSON_AWAIT_OK(PrepareExisting(allocation, mount, *known->mirror));
  } else if (known->host == context_.name() && aliases_.MirrorOf(mount.name)) {
    // The mirror has an earlier generation.
    KEELSON_AWAIT_OK(aliases_.Remove(mount.name, mount.kind));
  }
  co_return Done();
}

Future<Done> MirroredVolumes::PrepareExisting(const model::Allocation& allocation,
                                              const model::DataMount& mount, std::string mirror) {
  while (Mounted(mirror) == nullptr && !HasRetiredMirror(context_.view(), mirror, context_.name()))
    KEELSON_AWAIT_OK(AwaitMount(allocation, mount.name, mirror));
  if (!Holds(mirror, mount.name)) {
    co_return absl::FailedPreconditionError(
        absl::StrCat("the mirror of ", mount.name,
                     " no longer has its data; look for it with `kvctl volume ls --deleted`, or "
                     "start empty with ",
                     "`kvctl up --new-volume ", mount.name, "`"));
  }
  const Content content = Mounted(mirror)->contents()->at(mount.name);
  KEELSON_AWAIT_OK(outdated_.Uncover(mount.name, content.kind));
  KEELSON_AWAIT_RESULT(made, aliases_.Make(mount.name, mirror, content));
  co_return made;
}

Future<Done> MirroredVolumes::PrepareNew(const model::Allocation& allocation,
                                         const model::DataMount& mount) {
  KEELSON_AWAIT_VALUE(found, aliases_.Inspect(mount.name, mount.kind));
  if (found == Aliases::Found::kPlainVolume) co_return Done();
  if (const std::optional<std::string> former = aliases_.MirrorOf(mount.name)) {
    KEELSON_AWAIT_OK(outdated_.SetAsideIfSuperseded(mount.name, *former));
    if (Holds(*former, mount.name)) {
      KEELSON_AWAIT_RESULT(prepared, PrepareExisting(allocation, mount, *former));
      co_return prepared;
    }
    KEELSON_AWAIT_OK(aliases_.Remove(mount.name, mount.kind));
  }
  if (!allocation.mirrored || !CanBeMirrored(mount, allocation.volumes) ||
      IsFilledFromStore(allocation, mount.name))
    co_return Done();
  const auto wish = wanted_.insert(allocation.app());
  KEELSON_AWAIT_RESULT(mirror, AwaitMount(allocation, mount.name, std::nullopt));
  wanted_.erase(wish);
  if (!mirror.ok()) co_return mirror.status();
  KEELSON_AWAIT_OK(outdated_.SetAsideIfSuperseded(mount.name, *mirror));
  if (Mounted(*mirror) == nullptr) co_return absl::AbortedError("its mirror is no longer mounted");
  Content content{.kind = mount.kind};
  if (allocation.volumes.contains(mount.name))
    content.labels = allocation.volumes.at(mount.name).labels;
  content.labels[engine::kProjectLabel] = allocation.app().str();
  KEELSON_AWAIT_OK(Mounted(*mirror)->AddVolume(mount.name, content));
  KEELSON_AWAIT_RESULT(made, aliases_.Make(mount.name, *mirror, content));
  co_return made;
}

Future<std::string> MirroredVolumes::AwaitMount(const model::Allocation& allocation,
                                                std::string volume,
                                                std::optional<std::string> mirror) {
  const model::ClusterView& view = context_.view();
  const client::EventLoop::Instant deadline = context_.loop().Now() + absl::Minutes(1);
  while (true) {
    const std::optional<std::string> name =
        mirror ? mirror : mirror::OpenMirrorOf(view, allocation.app(), context_.name());
    if (name && Mounted(*name) != nullptr) co_return *name;
    const bool is_hopeless = name && IsHopeless(view, *name, context_.name());
    if (is_hopeless || context_.loop().Now() >= deadline) {
      const std::string cause =
          name ? mirror::StatusOf(view, *name).detail : "the scheduler has not created one";
      co_return absl::Status(
          is_hopeless ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kAborted,
          absl::StrCat("the mirror of ", volume, " is not mounted: ", cause));
    }
    KEELSON_AWAIT(context_.loop().Sleep(absl::Milliseconds(100)));
    if (!context_.host.local_state().allocations.contains(allocation.id))
      co_return absl::CancelledError("the mirror of " + volume + " is not mounted");
  }
}

Future<Done> MirroredVolumes::RemoveFrom(std::string mirror, std::string volume,
                                         agent::Trash::Taker take) {
  if (Holds(mirror, volume)) {
    const Content& content = Mounted(mirror)->contents()->at(volume);
    agent::Trash::Source source = TrashSourceOf(context_.MountPointOf(mirror), volume, content);
    KEELSON_AWAIT_OK(take(std::move(source)));
  }
  if (Mounted(mirror) == nullptr) co_return absl::AbortedError("its mirror is no longer mounted");
  KEELSON_AWAIT_RESULT(removed, Mounted(mirror)->RemoveVolume(volume));
  co_return removed;
}

Future<Done> MirroredVolumes::CopyToTrash(std::string mirror) {
  const Replica& replica = *replicas_.at(mirror);
  const bool is_kept = replica.kept_contents().has_value();
  if (!is_kept && replica.contents() == nullptr)
    co_return absl::InvalidArgumentError("the image is not mounted");
  const Contents contents = is_kept ? *replica.kept_contents() : *replica.contents();
  const std::string root =
      is_kept ? replica.device().kept_mount_point : replica.device().mount_point;
  for (const auto& entry : contents) {
    const agent::Trash::Source source = TrashSourceOf(root, entry.first, entry.second);
    KEELSON_AWAIT_OK(context_.host.volumes().trash()->Take(source, agent::Trash::Cause::kOutdated));
  }
  co_return Done();
}

Future<Done> MirroredVolumes::Remove(std::string volume, agent::Trash::Taker take) {
  // The name of a mirror stands for this host's image, which goes once the record says so.
  if (replicas_.contains(volume)) KEELSON_AWAIT_OK(CopyToTrash(volume));
  const std::optional<model::Volume> known = context_.host.ledger().Known(volume);
  if (known && known->mirror && !known->removed && known->host == context_.name() &&
      Mounted(*known->mirror) == nullptr &&
      FindMirror(context_.view(), *known->mirror) != nullptr &&
      !HasRetiredMirror(context_.view(), *known->mirror, context_.name()) &&
      !IsHopeless(context_.view(), *known->mirror, context_.name())) {
    co_return absl::FailedPreconditionError(
        absl::StrCat("the mirror of ", volume, " is not mounted yet; try again"));
  }
  std::vector<std::string> mirrors;
  for (const auto& entry : replicas_) mirrors.push_back(entry.first);
  for (const std::string& mirror : mirrors) {
    // The record may lag behind a fail-over, in which case the user has not meant the valid copy.
    const bool lags =
        known && !known->removed && known->mirror == mirror && known->host != context_.name();
    if (!Holds(mirror, volume) || lags) continue;
    const model::DataKind kind = Mounted(mirror)->contents()->at(volume).kind;
    KEELSON_AWAIT_OK(RemoveFrom(mirror, volume, take));
    KEELSON_AWAIT_OK(aliases_.Remove(volume, kind));
  }
  co_return Done();
}

bool MirroredVolumes::IsObsolete(const std::string& volume, const std::string& mirror) const {
  const auto replica = replicas_.find(mirror);
  const model::Mirror* const record =
      replica != replicas_.end() ? &replica->second->saved().record : nullptr;
  // The engine would create an empty volume for a container whose creation is under way.
  if (IsPreparing(context_, record != nullptr ? std::optional(record->app) : std::nullopt))
    return false;
  // A completed container stays on its host, and the engine keeps its volumes.
  for (const auto& [id, allocation] : context_.host.local_state().allocations) {
    for (const model::DataMount& mount : AllDataOf(context_.view(), allocation)) {
      if (mount.name == volume && mount.kind != model::DataKind::kProjectDirectory) return false;
    }
  }
  if (Mounted(mirror) != nullptr) return !Holds(mirror, volume);
  return record == nullptr || record->removed || record->primary != context_.name();
}

// Volumes that no container uses get an alias too, so that users can list, copy and remove them.
Future<bool> MirroredVolumes::MakeIdleAlias(std::string volume, std::string mirror) {
  const model::AppId app = Mounted(mirror)->saved().record.app;
  const std::optional<model::Volume> newer = outdated_.SupersedingRecord(volume, mirror);
  // Without an entry that names another host, the copy passes for data that a user has brought.
  const bool can_be_marked = newer && newer->host != context_.name();
  if (newer && IsPreparing(context_, app)) co_return false;
  sweeping_ = volume;
  if (newer && !can_be_marked) {
    if (context_.host.ledger().AwaitedHost() || context_.host.moves().Blocks(volume))
      co_return false;
    KEELSON_AWAIT_OK(outdated_.SetAsideIfSuperseded(volume, mirror));
    if (!Holds(mirror, volume)) co_return false;
  }
  Content content = Mounted(mirror)->contents()->at(volume);
  // A converted volume may lack the label, and a copy that was set aside is listed only by it.
  content.labels.try_emplace(engine::kProjectLabel, app.str());
  KEELSON_AWAIT(outdated_.Uncover(volume, content.kind));
  KEELSON_AWAIT_OK(aliases_.Make(volume, mirror, content));
  if (can_be_marked) context_.host.ledger().Enter(volume, *newer);
  co_return true;
}

Future<Done> MirroredVolumes::ReconcileAliases() {
  bool changed = false;
  const std::map<std::string, Aliases::Alias> known = aliases_.known();
  for (const auto& entry : known) {
    if (aliases_.MirrorOf(entry.first) != entry.second.mirror ||
        !IsObsolete(entry.first, entry.second.mirror))
      continue;
    sweeping_ = entry.first;
    KEELSON_AWAIT_RESULT(removed, aliases_.Remove(entry.first, entry.second.kind));
    changed |= removed.ok();
  }
  std::map<std::string, std::string> held;
  for (const auto& [mirror, replica] : replicas_) {
    if (replica->contents() == nullptr) continue;
    for (const auto& entry : *replica->contents()) held[entry.first] = mirror;
  }
  for (const auto& entry : held) {
    const std::string& volume = entry.first;
    const auto self = context_.view().hosts().find(context_.name());
    if (self == context_.view().hosts().end() || !self->second.info ||
        (self->second.info->HasVolume(volume) && !outdated_.MayBeCovered(volume) &&
         !outdated_.LacksMark(volume, entry.second)) ||
        !Holds(entry.second, volume) || FindMoveOf(context_.view(), volume))
      continue;
    KEELSON_AWAIT_RESULT(made, MakeIdleAlias(volume, entry.second));
    changed |= made.value_or(false);
  }
  sweeping_.reset();
  if (changed) KEELSON_AWAIT_OK(context_.host.volumes().List());
  co_return Done();
}

// The former primary drops its entries with its aliases, and a restored store may have no record.
void MirroredVolumes::RememberOwnVolumes() {
  std::map<std::string, model::Volume> own;
  for (const auto& replica : replicas_) own.merge(VolumesOfMirror(context_.view(), replica.first));
  std::erase_if(own, [this](const auto& entry) {
    return entry.second.host != context_.name() || entry.second.removed;
  });
  context_.host.ledger().Expect(std::move(own));
}

Background MirroredVolumes::KeepAliases() {
  bool discovered = false;
  while (true) {
    KEELSON_AWAIT(context_.loop().Sleep(absl::Seconds(1)));
    RememberOwnVolumes();
    if (!discovered) {
      KEELSON_AWAIT_RESULT(listed, aliases_.Discover());
      discovered = listed.ok();
    }
    if (!discovered || !context_.host.cache().is_complete()) continue;
    outdated_.SetHiddenAside();
    KEELSON_AWAIT(ReconcileAliases());
  }
}

}  // namespace keelson::mirror
