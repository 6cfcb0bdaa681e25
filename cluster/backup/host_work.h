// Does the work of backups with restic, rsync and the engine, on threads of its own.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/backup/site.h"
#include "cluster/backup/work.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::backup {

// It lives as long as the loop runs anything.
class HostWork final : public Work {
 public:
  // The references outlive it.
  HostWork(const client::Client& client, engine::Workers& workers, const Site& site,
           std::string host)
      : client_(client), workers_(workers), site_(site), host_(std::move(host)) {}

  Future<Listing> List(std::string target, model::AppId app) override;
  Future<Done> Remove(std::string target, model::AppId app,
                      std::vector<std::string> snapshots) override;
  Future<Done> TagAsPartial(std::string target, model::AppId app, Catalog backups) override;
  Future<Done> Execute(std::shared_ptr<Step> step) override;
  void KeepOnly(const std::set<int64_t>& runs) override;
  std::string RandomBytes(size_t count) override;

 private:
  using Locked = std::function<absl::Status(const restic::Repository&, const restic::Control&)>;

  absl::StatusOr<restic::Repository> Open(const std::string& target, const model::AppId& app,
                                          const std::string& cache) const;
  // Runs `work` under the application's lock in the store, and cancels it if the lock is lost.
  absl::Status WithLock(const std::string& target, const model::AppId& app,
                        const std::string& cache, const restic::Control& control,
                        const Locked& work) const;

  const client::Client& client_;
  engine::Workers& workers_;
  const Site& site_;
  const std::string host_;
};

}  // namespace keelson::backup
