// One mirror on one host: observes the device, and runs the steps that NextStep returns.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/agent/saved_file.h"
#include "cluster/mirror/contents.h"
#include "cluster/mirror/context.h"
#include "cluster/mirror/steps.h"

namespace keelson::mirror {

// Loop thread only.
class Replica {
 public:
  // `context` and `file`, which saves saved(), outlive it.
  Replica(const Context& context, agent::SavedFile& file, std::string name,
          model::SavedMirror saved);

  void Start() { scope_.Spawn(Run()); }

  const model::SavedMirror& saved() const { return saved_; }
  // Absent until the device has been observed.
  std::optional<model::MirrorReport> Report() const;
  // The mirror is removed, and nothing refers to this object any longer.
  bool is_finished() const { return forgotten_ && !hanging_ && !searching_ && changing_ == 0; }

  // Null unless containers may use the file system.
  const Contents* contents() const;
  // Absent unless the image is a kept one, and is mounted at `kept_mount_point`.
  const std::optional<Contents>& kept_contents() const { return kept_contents_; }
  const Device& device() const { return device_; }
  Future<Done> AddVolume(std::string volume, Content content);
  Future<Done> RemoveVolume(std::string volume);
  // Renames the volume to NAME-former-TIME, if the mirror has it.
  Future<Done> SetAside(std::string volume);

 private:
  using Instant = client::EventLoop::Instant;

  Background Run();
  // Yields whether it has changed something.
  Future<bool> Reconcile();
  // Null unless the record is valid in the present store, and not older than the saved one.
  const model::Mirror* ValidRecord() const;
  Facts CurrentFacts() const;
  bool IsInUse() const;
  Claim OwnClaim() const { return {name_, context_.name(), saved_.started_term, saved_.record}; }
  Peering CurrentPeering() const;
  void NoteResult(Step step, const absl::Status& result);
  void RetireIfEmpty();
  Future<Done> ChangeContents(std::function<absl::Status()> change);

  Future<Done> Save();
  Future<Done> Observe();
  Future<Done> Perform(Step step);
  Background PerformAside(Step step);
  Background LoadContents();
  Future<Done> LoadKeptContents();
  Background SearchOutsiders();
  Future<Done> Drive(Step step);
  Future<Done> MakeRoomForImage();
  Future<Done> Connect();
  Future<Done> MarkCopyCurrent();
  Future<Done> EndVerify();

  const Context& context_;
  agent::SavedFile& file_;
  const std::string name_;
  const Device device_;
  model::SavedMirror saved_;
  std::optional<DeviceState> state_;
  std::optional<Contents> contents_;
  std::optional<Contents> kept_contents_;
  std::optional<std::string> error_;
  std::optional<std::string> move_obstacle_;
  std::optional<model::Millis> failed_after_;
  std::map<Step, Instant> retry_at_;
  std::optional<Peering> peering_;  // Of the last connect, without its secret.
  Instant next_connect_;
  int connects_ = 0;  // In this epoch, since the last connection.
  std::optional<Instant> empty_since_;
  bool hanging_ = false;  // A step that may hang is running.
  int changing_ = 0;      // Volumes that are being added or removed.
  bool searching_ = false;
  // Observe cannot read that setting, because the read may hang while writes are suspended.
  bool may_get_flushes_ = true;
  bool forgotten_ = false;
  agent::Scope scope_;
};

using Replicas = std::map<std::string, std::unique_ptr<Replica>>;

}  // namespace keelson::mirror
