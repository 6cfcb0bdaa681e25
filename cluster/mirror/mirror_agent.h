// The mirrors of one host, assembled from the parts in this folder.
#pragma once

#include <optional>
#include <string>

#include "cluster/agent/store/publisher.h"
#include "cluster/mirror/leader.h"
#include "cluster/mirror/mirrored_volumes.h"

namespace keelson::mirror {

// Loop thread only. It lives as long as the loop runs anything.
class MirrorAgent {
 public:
  // Construct it before the host starts.
  explicit MirrorAgent(Context context);

  void Start();

  const Context& context() const { return context_; }
  MirroredVolumes& volumes() { return volumes_; }

 private:
  absl::Status Load();
  std::string Encode() const;
  Background Run();
  Background Probe();
  Background FetchImages();
  void FollowRecords();
  std::optional<model::MirrorHost> Report();
  void Publish(const model::MirrorHost& report);

  const Context context_;
  agent::SavedFile file_;
  Replicas replicas_;
  MirroredVolumes volumes_;
  Leader leader_;
  agent::Publisher publisher_;
  absl::Status loaded_;
  std::optional<absl::Status> support_;  // Absent until the first probe.
  int64_t free_bytes_ = 0;
  std::optional<model::MirrorHost> published_;
  client::EventLoop::Instant published_at_;
  agent::Scope scope_;
};

}  // namespace keelson::mirror
