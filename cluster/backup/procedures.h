// What the scheduler leader does for each kind of request. The results go into the run's request.
#pragma once

#include <string>

#include "cluster/backup/run.h"

namespace keelson::backup {

Future<Done> BackUp(Run& run);
Future<Done> ListBackups(Run& run);
Future<Done> Restore(Run& run);
Future<Done> Drill(Run& run);
Future<Done> RestoreFile(Run& run);

// Records the result of a backup or a drill that has ended at `now`.
void NoteAttempt(const absl::Status& result, model::Millis now, model::BackupAttempt* attempt);
// Makes the status name the newest backups of `complete`.
void NoteNewest(const Catalog& complete, model::BackupStatus* status);
// Adds a note for each volume whose newest backup is partial.
void NotePartial(const Catalog& all, model::BackupRequest* request);
// Volumes of different moments may not fit together, so a user has to name a partial backup.
Catalog RestorableIn(const Catalog& all, model::BackupRequest* request);
// Fails, with the reason, unless the volume gets backups.
absl::Status CheckCovered(const Run& run, const std::string& volume);
bool CanDrill(const model::CoveredVolume& volume);

}  // namespace keelson::backup
