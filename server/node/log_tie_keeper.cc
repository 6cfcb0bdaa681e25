#include "server/node/log_tie_keeper.h"

#include <utility>

#include "server/node/log_directory.h"
#include "storage/wal/log_owner.h"

namespace keelson::server {

absl::Status TieLog(NodeContext& context, const storage::Wal& wal, const Machine& machine,
                    const raft::Core& core) {
  if (!context.identity.log) {
    auto status = storage::WriteLogOwner(*context.fs, LogDirectory(context.options),
                                         LogOwnerOf(context.identity));
    if (!status.ok()) return status;
  }
  Identity tied = context.identity;
  tied.forced = context.options.force_new_cluster;
  tied.log = LogTie{context.options.wal_dir, wal.durable_group(), machine.generation(),
                    core.configuration().members.size() == 1};
  absl::Status status = SaveIdentity(*context.fs, context.options.data_dir, tied);
  // On a full disk the file stays as it was: what it says of the log is true, only older. That
  // there is none yet would be wrong, and so would it be to forget --force-new-cluster.
  const bool knows_log = context.identity.log && context.identity.log->group > 0;
  const bool may_stay = knows_log && (context.identity.forced || !tied.forced);
  if (!status.ok() && !(absl::IsResourceExhausted(status) && may_stay)) return status;
  if (status.ok()) context.identity = std::move(tied);
  return absl::OkStatus();
}

void LogTieKeeper::NoteLogLater() {
  context_.loop->After(context_.options.note_log_every, lifetime_.IfAlive([this] {
    if (!context_.stopped) NoteLog();
  }));
}

void LogTieKeeper::NoteLog() {
  const LogTie now{context_.options.wal_dir, parts_.wal.durable_group(),
                   parts_.machine->generation(), parts_.core.configuration().members.size() == 1};
  if (context_.identity.log == now) return NoteLogLater();
  context_.identity.log = now;
  RunBeside(
      *context_.runner, Runner::Lane::kStore, lifetime_,
      [fs = context_.fs, dir = context_.options.data_dir, noted = context_.identity] {
        return SaveIdentity(*fs, dir, noted);
      },
      [this](const absl::Status& status) {
        if (context_.stopped) return;
        if (!status.ok() && !absl::IsResourceExhausted(status)) return context_.fatal(status);
        NoteLogLater();
      });
}

}  // namespace keelson::server
