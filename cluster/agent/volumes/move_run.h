// The steps of one move on this host. Each step follows from the journal and the view, so a new
// agent continues where its predecessor has ended.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cluster/agent/volumes/move_journal.h"
#include "cluster/agent/volumes/move_seams.h"
#include "cluster/agent/volumes/volumes.h"

namespace keelson::agent {

// The parts of the agent that moves use. The references outlive all moves.
struct MoveContext {
  client::EventLoop loop;
  const model::ClusterView& view;
  const LocalState& local;
  const HostReport& report;
  Publisher& publisher;
  VolumeLedger& ledger;
  Volumes& volumes;
  // False while the view is incomplete, or shows a restore that the ledger has not noticed yet.
  std::function<bool()> trusts_view = {};
  std::function<client::Future<std::string>(const model::ServiceSpec& spec)> fetch_image = {};
  AgentLog log = {};
  MoveSender* sender = nullptr;
  std::map<model::Move::Kind, MoveReceiver*> receivers = {};
};

// Loop thread only.
class MoveRun {
 public:
  // `journal` has an entry for `id` as long as this object lives, and `file` saves it.
  MoveRun(const MoveContext& context, MoveJournal& journal, SavedFile& file, const std::string& id);

  // Runs one step, or waits for Wake if none is due.
  client::Future<Done> Advance();
  void Wake();
  void Publish();

  bool has_ended() const { return ended_; }
  bool has_sealed() const { return report_.sealed.has_value(); }
  bool is_pending() const { return FindOutcome() == Outcome::kPending; }

 private:
  enum class Outcome { kPending, kSwitched, kUndone, kUnknown };
  using Step = client::Future<Done> (MoveRun::*)();

  const model::Move& move() const { return entry_.move; }
  const model::Move* record() const {
    return context_.view.records().Find<model::Move>({work_->id});
  }
  bool is_source() const { return move().from == journal_.host; }
  bool is_target() const { return move().to == journal_.host; }
  MoveReceiver& receiver() const { return *context_.receivers.at(move().kind); }

  // A null step means that none is due.
  Outcome FindOutcome() const;
  Step NextStep() const;
  Step NextBeforeSwitch(const model::Move& stored) const;
  bool AwaitsOtherMove() const;
  bool HasLocalUser(const model::Move& stored) const;
  absl::Status CheckGenerations() const;

  client::Future<Done> Save();
  client::Future<Done> CheckDisk();
  client::Future<Done> Check();
  client::Future<Done> Prepare();
  client::Future<Done> Seal();
  client::Future<Done> Finish();
  client::Future<Done> Commit();
  client::Future<Done> RemoveOld();
  client::Future<Done> Undo();
  client::Future<Done> End();
  void OnFailure(Step step, const absl::Status& error);

  const MoveContext& context_;
  const MoveJournal& journal_;
  SavedFile& file_;
  MoveEntry& entry_;
  const SharedMoveWork work_;
  model::MoveReport report_;
  std::optional<client::EventLoop::Instant> failing_since_;
  int resumptions_ = 0;  // Attempts of Prepare that failed after they had copied something.
  std::optional<client::Promise<Done>> waiter_;
  bool has_checked_disk_ = false;
  bool ended_ = false;
};

}  // namespace keelson::agent
