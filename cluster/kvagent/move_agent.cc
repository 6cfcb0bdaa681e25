#include "cluster/kvagent/move_agent.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/files.h"

namespace keelson::agent {

MoveAgent::MoveAgent(const Parts& parts, const std::string& data_directory,
                     std::string run_directory)
    : parts_(parts),
      disk_(parts.docker, data_directory),
      data_directory_(data_directory),
      run_directory_(std::move(run_directory)) {
  parts_.host.moves().SetSender(this);
  parts_.host.moves().SetReceiver(model::Move::Kind::kCopy, this);
}

Background MoveAgent::ProbeRsync() {
  // The first check blocks, because a report without the feature means an old agent.
  absl::Status found = rsync::CheckInstalled();
  while (true) {
    parts_.host.SetFeature(model::kMovesFeature, found);
    KEELSON_AWAIT(parts_.loop.Sleep(found.ok() ? absl::Minutes(5) : absl::Seconds(5)));
    KEELSON_AWAIT_RESULT(checked, parts_.workers.Run(&rsync::CheckInstalled));
    found = checked.status();
  }
}

absl::StatusOr<engine::Volume> MoveAgent::FindTree(const std::string& caller,
                                                   const api::MovedTree& tree) {
  const client::Promise<model::Volume> authorized(parts_.loop);
  parts_.loop.Post([this, authorized, caller, tree] {
    const auto pass =
        tree.writers == rsync::Writers::kStopped ? Moves::Pass::kLast : Moves::Pass::kLive;
    authorized.Set(parts_.host.moves().AuthorizeRead(tree.move, caller, tree.volume, pass));
  });
  const auto record = authorized.GetFuture().Get();
  const auto location = record.ok() ? disk_.Find(tree.volume, *record) : record.status();
  if (!location.ok()) return location.status();
  engine::Volume found = location->in_engine.value_or(engine::Volume());
  found.path = location->path;
  if (!tree.deliveries || record->kind != model::DataKind::kProjectDirectory) return found;
  found.path = disk_.DeliveriesOf(tree.volume);
  if (absl::Status made = CreatePrivateDirectory(found.path); !made.ok()) return made;
  return found;
}

client::Future<Done> MoveAgent::CheckIdle(SharedMoveWork work) {
  return parts_.workers.Run([this, shared = std::move(work)] {
    absl::Status status;
    for (const auto& [name, moved] : shared->move.volumes)
      status.Update(disk_.CheckIdle(name, moved.next));
    return status;
  });
}

client::Future<Done> MoveAgent::Run(SharedMoveWork work, absl::Status (IncomingCopy::*step)(),
                                    Then then) {
  const std::string id = work->id;
  std::shared_ptr<IncomingCopy> copy = incoming_[id];
  if (copy == nullptr) {
    api::HostAddress source{work->move.from.value_or("")};
    source.address = model::PeerAgentAddress(parts_.host.cache().view(), source.name).value_or("");
    const std::string file = absl::StrCat("/move-", absl::WebSafeBase64Escape(id));
    copy = incoming_[id] = std::make_shared<IncomingCopy>(
        IncomingCopy::Parts{disk_, parts_.hosts, source, run_directory_ + file,
                            data_directory_ + file},
        std::move(work));
  }
  if (then == Then::kForget) incoming_.erase(id);
  return parts_.workers.Run([copy, step] { return (*copy.*step)(); });
}

// No further call follows if the check fails.
client::Future<Done> MoveAgent::Check(SharedMoveWork work) {
  return Run(std::move(work), &IncomingCopy::Check, Then::kForget);
}

client::Future<Done> MoveAgent::Prepare(SharedMoveWork work) {
  return Run(std::move(work), &IncomingCopy::Prepare, Then::kKeep);
}

client::Future<Done> MoveAgent::Finish(SharedMoveWork work) {
  return Run(std::move(work), &IncomingCopy::Finish, Then::kKeep);
}

client::Future<Done> MoveAgent::Commit(SharedMoveWork work) {
  return Run(std::move(work), &IncomingCopy::Commit, Then::kForget);
}

client::Future<Done> MoveAgent::Undo(SharedMoveWork work) {
  return Run(std::move(work), &IncomingCopy::Undo, Then::kForget);
}

client::Future<Done> MoveAgent::RemoveReplaced(SharedMoveWork /*work*/) {
  co_return absl::InvalidArgumentError("a copy has two different hosts");
}

}  // namespace keelson::agent
