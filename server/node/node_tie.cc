// What the data directory knows of its log (LogTie), written before this member votes or
// acknowledges anything, and again while the log grows.
#include <memory>
#include <utility>

#include "server/node/first_flags.h"
#include "server/node/log_directory.h"
#include "server/node/node_impl.h"
#include "storage/wal/log_owner.h"

namespace keelson::server {

absl::Status Node::Impl::TieLog() {
  if (!identity.log) {
    const auto status =
        storage::WriteLogOwner(*seams.fs, LogDirectory(options), LogOwnerOf(identity));
    if (!status.ok()) return status;
  }
  Identity tied = identity;
  tied.forced = identity.forced || options.force_new_cluster;
  tied.log = LogTie{options.wal_dir, wal->durable_group(), machine->generation(),
                    core->configuration().members.size() == 1};
  const absl::Status status = SaveIdentity(*seams.fs, options.data_dir, tied);
  // On a full disk the file stays as it was: what it says of the log is true, only older. That
  // there is none yet would be wrong.
  const bool knows_log = identity.log && identity.log->group > 0;
  if (!status.ok() && !(absl::IsResourceExhausted(status) && knows_log)) return status;
  if (status.ok()) identity = std::move(tied);
  NoteLogLater();
  return absl::OkStatus();
}

void Node::Impl::NoteLogLater() {
  seams.loop->After(options.note_log_every, lifetime_.IfAlive([this] {
    if (!stopped_) NoteLog();
  }));
}

void Node::Impl::NoteLog() {
  const LogTie now{options.wal_dir, wal->durable_group(), machine->generation(),
                   core->configuration().members.size() == 1};
  if (identity.log == now) return NoteLogLater();
  identity.log = now;
  RunBeside(
      *seams.runner, Runner::Lane::kStore, lifetime_,
      [fs = seams.fs, dir = options.data_dir, noted = identity] {
        return SaveIdentity(*fs, dir, noted);
      },
      [this](const absl::Status& status) {
        if (stopped_) return;
        if (!status.ok() && !absl::IsResourceExhausted(status)) return Fatal(status);
        NoteLogLater();
      });
}

void Node::Impl::WarnOfIgnoredFlags() {
  const std::string ignored =
      DescribeIgnoredFlags(options, identity, core->configuration(), core->last().index.IsNone());
  if (!ignored.empty()) seams.logger->Warn("server/node", ignored);
}

}  // namespace keelson::server
