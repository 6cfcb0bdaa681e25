#include "cluster/agent/volumes/moves.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"

namespace keelson::agent {

void Describe(model::Fields<MoveEntry>& field) {
  field("move", &MoveEntry::move, model::kRequired);
  field("sealed", &MoveEntry::sealed);
  field("receiving", &MoveEntry::receiving);
  field("complete", &MoveEntry::complete);
  field("switched", &MoveEntry::switched);
  field("committed", &MoveEntry::committed);
}

void Describe(model::Fields<MoveJournal>& field) {
  field("host", &MoveJournal::host, model::kRequired);
  field("moves", &MoveJournal::moves);
}

Moves::Moves(MoveContext context, engine::Workers& workers, Disk& disk, const std::string& path)
    : context_(std::move(context)),
      journal_{.host = context_.ledger.host()},
      file_(context_.loop, workers, disk,
            {.path = path,
             .even_if_full = true,
             .encode = [this] { return model::EncodeText(journal_); },
             .failed =
                 [this](const absl::Status& error) {
                   context_.log.Warn("can't save the state of moves", error);
                 }}) {
  Load(path);
}

void Moves::Load(const std::string& path) {
  const auto text = file_.Read();
  if (absl::IsNotFound(text.status())) return;
  auto loaded = text.ok() ? model::DecodeText<MoveJournal>(*text) : text.status();
  if (!loaded.ok()) {
    return context_.log.Warn("can't read the state of moves; their copies are not cleaned up",
                             loaded.status(), JsonObject().Text("file", path));
  }
  if (loaded->host == journal_.host) journal_ = *std::move(loaded);
  for (auto& [id, entry] : journal_.moves) entry.usable = entry.committed;
}

void Moves::Reconcile() {
  const model::RecordTables& records = context_.view.records();
  const std::string& host = journal_.host;
  for (const auto& [id, move] : records.Of<model::Move>()) {
    if (!move.is_finished() && (move.to == host || move.from == host))
      journal_.moves.try_emplace(id.name, MoveEntry{move});
  }
  for (const auto& [id, entry] : journal_.moves) {
    const auto [run, is_new] = runs_.try_emplace(id, context_, journal_, file_, id);
    is_new ? scope_.Spawn(Run(id)) : run->second.Wake();
  }
  for (const auto& [id, report] : records.Of<model::MoveReport>()) {
    if (id.scope == host && !runs_.contains(id.name))
      context_.publisher.Set(model::KeyFor<model::MoveReport>(id), std::nullopt);
  }
  if (!runs_.empty() && !std::exchange(ticking_, true)) scope_.Spawn(Tick());
}

Background Moves::Run(std::string id) {
  MoveRun& run = runs_.at(id);
  while (!run.has_ended()) {
    // The caller, or the one that woke this run, may be iterating over the runs.
    KEELSON_AWAIT(context_.loop.Sleep(absl::ZeroDuration()));
    KEELSON_AWAIT(run.Advance());
  }
  runs_.erase(id);
  journal_.moves.erase(id);
  file_.MarkChanged();
  KEELSON_AWAIT(file_.Flush());
  if (!runs_.contains(id))
    context_.publisher.Set(model::KeyFor<model::MoveReport>({id, journal_.host}), std::nullopt);
}

Background Moves::Tick() {
  while (!runs_.empty()) {
    KEELSON_AWAIT(context_.loop.Sleep(absl::Seconds(1)));
    for (auto& [id, run] : runs_) {
      run.Publish();
      run.Wake();
    }
  }
  ticking_ = false;
}

bool Moves::Blocks(const std::string& volume) const {
  return absl::c_any_of(journal_.moves,
                        [&volume](const auto& entry) { return entry.second.Blocks(volume); });
}

client::Future<Done> Moves::AwaitUsable(std::string volume) {
  const client::EventLoop::Instant deadline = context_.loop.Now() + absl::Seconds(5);
  while (Blocks(volume)) {
    if (context_.loop.Now() >= deadline) {
      co_return absl::AbortedError(absl::StrCat("waiting for the outcome of the move of ", volume,
                                                "; see `kvctl volume moves`"));
    }
    KEELSON_AWAIT(context_.loop.Sleep(absl::Milliseconds(20)));
  }
  co_return Done();
}

absl::StatusOr<model::Volume> Moves::AuthorizeRead(const std::string& id, const std::string& caller,
                                                   const std::string& volume, Pass pass) const {
  const auto run = runs_.find(id);
  // The caller's view may be ahead of this one.
  if (run == runs_.end() || !run->second.is_pending())
    return absl::UnavailableError(absl::StrCat(journal_.host, " has no move ", id, " under way"));
  const model::Move& move = journal_.moves.at(id).move;
  const auto moved = move.volumes.find(volume);
  if (move.kind != model::Move::Kind::kCopy || move.from != journal_.host || move.to != caller ||
      moved == move.volumes.end()) {
    return absl::PermissionDeniedError(absl::StrCat(volume, " is not moving to ", caller));
  }
  if (pass == Pass::kLast && !run->second.has_sealed())
    return absl::UnavailableError(absl::StrCat("a container may still write to ", volume));
  const std::optional<model::Volume> known = context_.ledger.Known(volume);
  if (known && known->host == journal_.host && known->generation == moved->second.replaces)
    return *known;
  return absl::FailedPreconditionError(
      absl::StrCat(journal_.host, " does not have the valid copy of ", volume));
}

}  // namespace keelson::agent
