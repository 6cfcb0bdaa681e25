// The seam between the decisions about backups and the programs that carry them out.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/agent/background.h"
#include "cluster/backup/catalog.h"

namespace keelson::backup {

using client::Done;
using client::Future;

// One order in progress.
struct Step {
  const model::BackupOrder order;
  std::atomic<bool> cancelled = false;
  std::atomic<int64_t> bytes = 0;
  // The worker owns these until its future is ready. They are as in model::BackupReport.
  std::string output = {};
  std::optional<model::Millis> paused = {};
  std::optional<std::string> loss = {};
  std::map<std::string, std::string> paths = {};
  // A save that lacks disk space returns at once, and is repeated after the trash has made room.
  // If the trash cannot, the last attempt saves the volumes that fit.
  bool may_get_room = true;
  std::map<std::string, absl::Status> ended = {};  // By volume. A repetition leaves these out.
};

struct Listing {
  Catalog all = {};  // Includes incomplete backups. It is empty if the repository does not exist.
  absl::Status skipped = {};  // An error if `all` lacks a snapshot that could not be read.
};

// Loop thread only.
class Work {
 public:
  virtual ~Work() = default;

  virtual Future<Listing> List(std::string target, model::AppId app) = 0;
  // An append-only target only marks the snapshots as invalid.
  virtual Future<Done> Remove(std::string target, model::AppId app,
                              std::vector<std::string> snapshots) = 0;
  // Gives the snapshots kPartialTag, which changes their ids.
  virtual Future<Done> TagAsPartial(std::string target, model::AppId app, Catalog backups) = 0;
  virtual Future<Done> Execute(std::shared_ptr<Step> step) = 0;
  // Deletes the files that all other runs have left so far.
  virtual void KeepOnly(const std::set<int64_t>& runs) = 0;
  virtual std::string RandomBytes(size_t count) = 0;
};

}  // namespace keelson::backup
