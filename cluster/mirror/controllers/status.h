// What the records and reports of mirrors mean for a user.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/mirror.h"

namespace keelson::mirror {

struct MirrorStatus {
  enum class State {
    kCreating,
    kCurrent,  // Both hosts have every acknowledged write.
    kSyncing,
    kStale,
    kSingle,       // No second host has an image.
    kSwitching,    // A host is about to mount it.
    kUnavailable,  // No host can mount it.
  };
  State state = State::kUnavailable;
  std::string detail = {};                  // A sentence.
  std::optional<model::Millis> since = {};  // When the copy became stale.
  std::optional<int64_t> synced_percent = {};
};
const char* NameOf(MirrorStatus::State state);
MirrorStatus StatusOf(const model::ClusterView& view, const std::string& name);

// Whether a user may choose the image of `host`, although it may lack writes.
bool IsCompleteCopy(const model::Mirror& mirror, const std::string& host,
                    const model::MirrorReport& report);

// The newest one that either host knows.
std::optional<model::Verification> LastVerification(const model::ClusterView& view,
                                                    const std::string& name);

struct Warning {
  enum class Kind {
    kNotice,    // The volumes have the copies that were asked for.
    kUnderWay,  // They do not, but the cluster is working on it.
    kBlocked,
  };
  Kind kind = Kind::kNotice;
  model::AppId app = {};
  std::string subject = {};  // "mirror NAME". It stays the same while the warning lasts.
  std::string text = {};     // Begins with the names of the volumes.
  std::string advice = {};
  std::optional<model::Millis> since = {};  // Set only if the second copy is stale.
};
std::vector<Warning> WarningsIn(const model::ClusterView& view);

}  // namespace keelson::mirror
