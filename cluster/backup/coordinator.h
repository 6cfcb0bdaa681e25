// Starts the runs of the scheduler leader: those that users request, and those that are due.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/backup/run.h"

namespace keelson::backup {

// Returns the backup or the drill that is due. A failed backup is retried after five minutes,
// doubling, and at its next scheduled time at the latest.
std::optional<model::BackupRequest> DueRequest(const model::ClusterView& view,
                                               const model::AppId& app, model::Millis now);

// Loop thread only. It lives as long as the loop runs anything.
class Coordinator {
 public:
  explicit Coordinator(Leader leader) : leader_(std::move(leader)) {}

  // Call it several times a second.
  void Reconcile();

 private:
  // An application has one run of each lane at a time, so a list does not wait for a backup.
  enum class Lane { kWork, kList };

  void StartDueRuns();
  agent::Background Execute(model::AppId app, std::optional<std::string> name,
                            model::BackupRequest request);
  agent::Background NoteInterruption(model::AppId app, std::string target);

  const Leader leader_;
  std::set<std::pair<model::AppId, Lane>> busy_;
  int scheduled_ = 0;  // The runs in progress that no user has requested.
  client::EventLoop::Instant next_check_;
  agent::Scope scope_;
};

}  // namespace keelson::backup
