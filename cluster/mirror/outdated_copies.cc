#include "cluster/mirror/outdated_copies.h"

#include "absl/algorithm/container.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/model/move.h"

namespace keelson::mirror {

Replica* FindMounted(const Replicas& replicas, const std::string& mirror) {
  const auto found = replicas.find(mirror);
  const bool is_open = found != replicas.end() && found->second->contents() != nullptr;
  return is_open ? found->second.get() : nullptr;
}

bool MirrorHolds(const Replicas& replicas, const std::string& mirror, const std::string& volume) {
  const Replica* const replica = FindMounted(replicas, mirror);
  return replica != nullptr && replica->contents()->contains(volume);
}

bool IsPreparing(const Context& context, const std::optional<model::AppId>& app) {
  return absl::c_any_of(context.host.statuses(), [&app](const auto& entry) {
    const model::TaskStatus& status = entry.second;
    return status.phase == model::Phase::kPreparing &&
           (!app || (status.slot && status.slot->app() == app));
  });
}

bool OutdatedCopies::MayBeCovered(const std::string& volume) const {
  if (aliases_.MirrorOf(volume) || context_.host.moves().Blocks(volume) ||
      context_.host.ledger().AwaitedHost())
    return false;
  const std::optional<model::Volume> known = context_.host.ledger().Known(volume);
  return known && !known->removed && known->host == context_.name() && known->mirror &&
         MirrorHolds(replicas_, *known->mirror, volume);
}

Future<Done> OutdatedCopies::Uncover(std::string volume, model::DataKind kind) {
  while (locked_.contains(volume)) KEELSON_AWAIT(context_.loop().Sleep(absl::Milliseconds(20)));
  if (!MayBeCovered(volume)) co_return Done();
  locked_.insert(volume);
  KEELSON_AWAIT_RESULT(found, aliases_.Inspect(volume, kind));
  absl::Status status = found.status();
  if (found.ok() && *found == Aliases::Found::kPlainVolume && MayBeCovered(volume)) {
    KEELSON_AWAIT_RESULT(discarded, context_.host.volumes().trash()->DiscardPlain(volume));
    status = discarded.status();
  }
  locked_.erase(volume);
  if (status.ok()) co_return Done();
  co_return status;
}

std::optional<model::Volume> OutdatedCopies::SupersedingRecord(const std::string& volume,
                                                               const std::string& mirror) const {
  std::optional<model::Volume> newest = model::NewestVolume(context_.view(), volume);
  const std::optional<model::Volume> known = context_.host.ledger().Known(volume);
  if (known && (!newest || known->IsNewerThan(*newest))) newest = known;
  return newest && newest->mirror != mirror ? newest : std::nullopt;
}

bool OutdatedCopies::IsMarked(const std::string& volume) const {
  const model::Volume* const entry = context_.host.ledger().EntryOf(volume);
  return entry != nullptr && entry->host != context_.name();
}

bool OutdatedCopies::LacksMark(const std::string& volume, const std::string& mirror) const {
  if (aliases_.MirrorOf(volume) != mirror || context_.host.ledger().EntryOf(volume) != nullptr)
    return false;
  const std::optional<model::Volume> newer = SupersedingRecord(volume, mirror);
  return newer && newer->host != context_.name();
}

Future<Done> OutdatedCopies::SetAsideIfSuperseded(std::string volume, std::string mirror) {
  while (locked_.contains(volume)) KEELSON_AWAIT(context_.loop().Sleep(absl::Milliseconds(20)));
  const auto is_superseded = [&] {
    return MirrorHolds(replicas_, mirror, volume) && SupersedingRecord(volume, mirror) &&
           (aliases_.MirrorOf(volume) != mirror || IsMarked(volume));
  };
  if (!is_superseded()) co_return Done();
  locked_.insert(volume);
  const auto list = [disk = &context_.disk,
                     path = DataPath(context_.MountPointOf(mirror), volume)] {
    return absl::StatusOr<bool>(!disk->List(path).empty());
  };
  KEELSON_AWAIT_RESULT(has_files, context_.workers.Run(list));
  absl::Status status = has_files.status();
  if (has_files.value_or(false) && is_superseded()) {
    KEELSON_AWAIT_RESULT(renamed, FindMounted(replicas_, mirror)->SetAside(volume));
    status = renamed.status();
    if (status.ok() && IsMarked(volume)) context_.host.ledger().MarkRemoved(volume);
  }
  locked_.erase(volume);
  if (status.ok()) co_return Done();
  co_return status;
}

void OutdatedCopies::SetHiddenAside() {
  for (const auto& [mirror, replica] : replicas_) {
    if (replica->contents() == nullptr || context_.host.ledger().AwaitedHost()) continue;
    for (const auto& [volume, content] : Contents(*replica->contents())) {
      const std::optional<model::Volume> known = context_.host.ledger().Known(volume);
      if (known && !known->removed && known->host == context_.name() && known->mirror != mirror &&
          aliases_.MirrorOf(volume) != mirror && !FindMoveOf(context_.view(), volume) &&
          !context_.host.moves().Blocks(volume) &&
          !IsPreparing(context_, replica->saved().record.app))
        agent::Detach(replica->SetAside(volume));
    }
  }
}

}  // namespace keelson::mirror
