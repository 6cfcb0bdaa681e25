#include "cluster/agent/volumes/undeletions.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/host.h"
#include "cluster/agent/mutants.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/codec.h"

namespace keelson::agent {
namespace {

// Whether the newest backup of the name holds this data, and not that of an earlier or a later
// empty start. A worker does not see the backups, so its volume counts as having none.
bool HasNewestBackup(const model::ClusterView& view, const model::DeletedVolume& volume) {
  if (volume.cause != model::DeletedVolume::Cause::kRemoved) return false;
  const auto* const backups =
      view.records().Find<model::BackupStatus>({.scope = volume.record->owner.app().str()});
  if (backups == nullptr || !backups->newest.contains(volume.name)) return false;
  const model::VolumeBackup& newest = backups->newest.at(volume.name);
  return newest.record.generation <= volume.record->generation &&
         model::CoveredVolume{.record = volume.record, .newest = newest}.LastGood();
}

}  // namespace

VolumeFiles FilesOfDirectory(const std::string& data_directory, const std::string& name) {
  return {absl::StrCat(data_directory, "/data/", name),
          absl::StrCat(data_directory, "/content/", name, "/delivered")};
}

void Describe(model::Fields<Undeletions::Note>& field) {
  field("volume", &Undeletions::Note::volume, model::kRequired);
  field("at", &Undeletions::Note::at, model::kRequired);
}

Undeletions::Undeletions(const TrashContext& context, Host& host, TrashBins& bins)
    : context_(context), host_(host), bins_(bins) {
  if (kMutantUndeletionNotResumed) return;
  for (const std::string& name : context.disk.List(NotesDirectory())) {
    const auto text = context.disk.Read(absl::StrCat(NotesDirectory(), "/", name));
    const auto note = model::DecodeText<Note>(text.value_or(""));
    if (note.ok() && note->volume.name == name && bins_.Pin(note->at)) notes_[name] = *note;
  }
}

void Undeletions::Start() {
  for (const auto& [name, note] : std::map(notes_)) Detach(Finish(note));
}

std::optional<model::Volume> Undeletions::Newest(const std::string& name) const {
  std::optional<model::Volume> known = host_.ledger().Known(name);
  std::optional<model::Volume> reported = model::NewestVolume(host_.cache().view(), name);
  return reported && (!known || reported->IsNewerThan(*known)) ? reported : known;
}

absl::Status Undeletions::CheckCluster(const model::DeletedVolume& volume) const {
  const auto refuse = [&volume](const std::string& cause) {
    return absl::AlreadyExistsError(absl::StrCat("can't undelete ", volume.name, ": ", cause));
  };
  if (!host_.cache().is_complete()) return refuse("the agent has not read the store yet");
  if (const auto awaited = host_.ledger().AwaitedHost())
    return refuse(absl::StrCat("the store was restored, and ", *awaited, " has not reported yet"));
  if (const auto newest = Newest(volume.name); newest && !newest->removed)
    return refuse(newest->host + " has a valid copy");
  if (host_.moves().Blocks(volume.name) || model::FindMoveOf(host_.cache().view(), volume.name))
    return refuse("it is being moved or restored; see `kvctl volume moves`");
  for (const auto& [id, allocation] : host_.local_state().allocations) {
    const auto is_volume = [&volume](const auto& mount) { return mount.name == volume.name; };
    const bool is_of_slot = volume.record && volume.record->owner == allocation.slot &&
                            volume.record->kind == model::DataKind::kAnonymousVolume;
    if (is_of_slot || absl::c_any_of(model::DataOf(allocation), is_volume))
      return refuse(absl::StrCat(allocation.slot.ToString(), " uses the name; run `kvctl down -p ",
                                 allocation.app().str(), "` first"));
  }
  return absl::OkStatus();
}

client::Future<Done> Undeletions::Begin(Note note) {
  const std::string name = note.volume.name;
  // The caller may have seen a removal that has yet to reach this host.
  const client::EventLoop::Instant deadline = context_.loop.Now() + absl::Seconds(3);
  while (!CheckCluster(note.volume).ok()) {
    if (context_.loop.Now() >= deadline) co_return CheckCluster(note.volume);
    KEELSON_AWAIT(context_.loop.Sleep(absl::Milliseconds(50)));
  }
  KEELSON_AWAIT_RESULT(present, context_.link.Run(engine::InspectVolume(name)));
  if (!present.ok() && !absl::IsNotFound(present.status())) co_return present.status();
  if (present.ok() || context_.disk.Exists(FilesOfDirectory(context_.data_directory, name).data))
    co_return absl::AlreadyExistsError("the host has another copy of " + name);
  const auto write = [this, note, path = absl::StrCat(NotesDirectory(), "/", name)] {
    absl::Status status = bins_.files().Read(note.at).status();
    if (status.ok()) status = context_.disk.Write(path, model::EncodeText(note), {.mode = 0600});
    return status.ok() ? context_.trees.SyncDirectory(context_.data_directory) : status;
  };
  KEELSON_AWAIT_RESULT(written, context_.workers.Run(write));
  co_return written;
}

client::Future<Done> Undeletions::Run(TrashBins::Entry entry) {
  KEELSON_CHECK(!IsUnderWay(entry.name), "a volume has one undeletion at a time");
  if (!bins_.Pin(entry.at)) co_return absl::NotFoundError(entry.id() + " is being deleted");
  const Note note{static_cast<const model::DeletedVolume&>(entry), entry.at};
  notes_[entry.name] = note;
  KEELSON_AWAIT_RESULT(begun, Begin(note));
  if (!begun.ok()) {
    notes_.erase(entry.name);
    bins_.Unpin(entry.at);
    co_return begun;
  }
  KEELSON_AWAIT_RESULT(finished, Finish(note));
  co_return finished;
}

client::Future<Done> Undeletions::PlaceFiles(const Note& note) {
  const model::DeletedVolume& volume = note.volume;
  // Without its disk, the engine would get an empty volume of this name.
  if (!context_.disk.Exists(note.at)) co_return absl::NotFoundError(note.at + " has disappeared");
  VolumeFiles to = FilesOfDirectory(context_.data_directory, volume.name);
  if (!volume.is_directory) {
    const engine::VolumeOptions options{volume.name, std::nullopt, volume.driver_options,
                                        volume.labels};
    KEELSON_AWAIT_OK(context_.link.Run(engine::CreateVolume(options)));
    KEELSON_AWAIT_VALUE(created, context_.link.Run(engine::InspectVolume(volume.name)));
    to = VolumeFiles{created.path};
  }
  const auto take = [this, to, at = note.at] { return bins_.files().TakeOut(at, to); };
  KEELSON_AWAIT_RESULT(taken, context_.workers.Run(take));
  co_return taken;
}

// Another host may begin the volume at the same time, so the scheduler decides.
client::Future<Done> Undeletions::Record(const model::DeletedVolume& volume) {
  VolumeLedger& ledger = host_.ledger();
  // A volume that had no record gets one from its next container.
  while (volume.record && !volume.record->owner.is_global()) {
    const std::optional<model::Volume> newest = Newest(volume.name);
    const bool is_known = host_.cache().is_complete() && !ledger.AwaitedHost();
    // A restored store may have forgotten the removal, without which this would not have begun.
    if (is_known && newest && !newest->removed && newest->generation > volume.record->generation) {
      if (newest->host == ledger.host()) break;
      co_return absl::AbortedError(
          absl::StrCat(volume.name, " is back as an outdated copy, because ", newest->host,
                       " has begun a new one; ", "`kvctl volume use ", volume.name, " ",
                       ledger.host(), "` makes it the valid one"));
    }
    if (is_known) {
      model::Volume next = *volume.record;
      next.host = ledger.host();
      next.proposed = std::max(next.generation, newest ? newest->generation : 0);
      next.generation = std::max(context_.now(), *next.proposed + 1);
      next.adopted = false;
      next.copied = HasNewestBackup(host_.cache().view(), volume);
      next.removed.reset();
      next.mirror.reset();
      ledger.Propose(volume.name, next);
      KEELSON_AWAIT(ledger.AwaitDecision(volume.name));
    }
    KEELSON_AWAIT(context_.loop.Sleep(absl::Milliseconds(50)));
  }
  KEELSON_AWAIT(ledger.Flush());
  co_return Done();
}

client::Future<Done> Undeletions::Finish(Note note) {
  const std::string name = note.volume.name;
  absl::Status status;
  while (true) {
    KEELSON_AWAIT_RESULT(placed, PlaceFiles(note));
    status = placed.status();
    // The engine may have created the volume, which must not be used empty.
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) break;
    KEELSON_AWAIT(context_.loop.Sleep(absl::Seconds(1)));
  }
  if (status.ok()) {
    KEELSON_AWAIT_RESULT(recorded, Record(note.volume));
    status = recorded.status();
  }
  const auto end = [this, name] {
    context_.disk.RemoveAll(absl::StrCat(NotesDirectory(), "/", name));
    return context_.trees.SyncDirectory(NotesDirectory());
  };
  KEELSON_AWAIT(context_.workers.Run(end));
  notes_.erase(name);
  bins_.Unpin(note.at);
  if (status.ok()) co_return Done();
  context_.log.Warn("can't undelete a volume", status, JsonObject().Text("entry", note.at));
  co_return status;
}

}  // namespace keelson::agent
