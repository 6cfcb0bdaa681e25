// Lists the releases of an application, and rolls back to one of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/application_store.h"

namespace keelson::control {

inline bool WasNeverReady(const model::RolloutStatus& status, int64_t release) {
  return release > status.good.value_or(0) || status.never_ready.contains(release);
}

struct ReleaseSummary {
  int64_t number = 0;
  model::Millis created = 0;
  std::string author = {};
  bool never_ready = false;  // it failed, or was replaced before it became ready
  std::optional<std::string> commit = {};
};

struct ReleaseHistory {
  std::vector<ReleaseSummary> releases = {};  // the newest first
  model::RolloutStatus status = {};
  Rollout latest = {};
};

// NotFound if the store has no release of `app`.
Future<ReleaseHistory> ListReleases(const Context& context, AppId app);

struct Rollback {
  int64_t restored = 0;      // the earlier release
  Rollout rollout = {};      // of its copy, which has a new number
  bool never_ready = false;  // as in ReleaseSummary; such a release is restored only by its number
  std::vector<std::string> notes = {};  // For the user: each difference from the earlier release.
  bool only_one_offs_differ = false;    // They are spared, so no service changes its version.
};

// Deploys release `to` again, except as SpareOneOffs says. The default is the newest release before
// the desired one that differs from it and has been ready. NotFound if the store does not have such
// a release. Refuses as CheckRelease does.
Future<Rollback> RollBack(const Context& context, AppId app,
                          std::optional<int64_t> to = std::nullopt);

struct RollbackPreview {
  struct Downgrade {
    std::string service = {};
    std::string from = {};  // With a short digest if both images have the same name.
    std::string to = {};
  };
  int64_t release = 0;  // that would be restored
  std::vector<Downgrade> downgrades = {};
};

// Fails as RollBack does.
Future<RollbackPreview> PreviewRollback(const Context& context, AppId app,
                                        std::optional<int64_t> to);

}  // namespace keelson::control
