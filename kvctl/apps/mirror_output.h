// What several commands print about second copies.
#pragma once

#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/mirror/controllers/survival.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

FlagSpec CopiesFlag();
// Does nothing if the command lacks the flag, or if it is not given.
void ApplyCopiesFlag(const ParsedFlags& flags, compose::Package* package);

// The state of the mirrors, for a listing. Prints an error if it cannot be read.
class CopiesListing {
 public:
  explicit CopiesListing(const Session& session, std::optional<model::AppId> app = std::nullopt);

  // For the copy of a volume on `host`: "h2 current, 3% of 4 GiB" or "-", and an object or null.
  std::string Text(const std::string& volume, const std::string& host) const;
  std::string Json(const std::string& volume, const std::string& host) const;

  void PrintWarnings(std::ostream& out) const;

 private:
  std::optional<std::string> MirrorOn(const std::string& volume, const std::string& host) const;

  std::optional<model::AppId> app_;
  model::ClusterView view_;
};

void PrintSurvival(const mirror::Survival& survival, std::ostream& out);
std::string SurvivalJson(const mirror::Survival& survival);

}  // namespace keelson::kvctl
