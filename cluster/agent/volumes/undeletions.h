// Brings volumes back from the trash. A note on the disk lets the next agent finish an undeletion,
// and keeps containers off the volume until then.
#pragma once

#include <map>
#include <string>

#include "cluster/agent/volumes/trash_bins.h"

namespace keelson::agent {

class Host;

// The paths of a project's directory in the agent's data directory.
VolumeFiles FilesOfDirectory(const std::string& data_directory, const std::string& name);

// Loop thread only. It lives as long as the loop runs anything.
class Undeletions {
 public:
  // All outlive it. Loads the notes.
  Undeletions(const TrashContext& context, Host& host, TrashBins& bins);

  void Start();
  bool IsUnderWay(const std::string& name) const { return notes_.contains(name); }

  // Yields once the volume's record names this copy. AlreadyExists, without an effect, if the
  // cluster has a valid copy or this host has any. REQUIRES: nothing else changes the volume.
  client::Future<Done> Run(TrashBins::Entry entry);

 private:
  struct Note {
    model::DeletedVolume volume = {};
    std::string at = {};
  };
  friend void Describe(model::Fields<Note>& field);

  std::string NotesDirectory() const { return context_.data_directory + "/undeleting"; }
  std::optional<model::Volume> Newest(const std::string& name) const;
  absl::Status CheckCluster(const model::DeletedVolume& volume) const;
  client::Future<Done> Begin(Note note);
  client::Future<Done> Finish(Note note);
  client::Future<Done> PlaceFiles(const Note& note);
  client::Future<Done> Record(const model::DeletedVolume& volume);

  const TrashContext& context_;
  Host& host_;
  TrashBins& bins_;
  std::map<std::string, Note> notes_;  // By volume. Their entries are pinned.
};

}  // namespace keelson::agent
