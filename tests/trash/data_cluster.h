// A MirroredCluster whose volumes have files, with moves, backups, the trash and a user's commands.
#pragma once

#include <optional>
#include <string>

#include "cluster/control/volumes/trash.h"
#include "tests/control/fakes.h"
#include "tests/mirror/mirrored_cluster.h"
#include "tests/trash/sim_backups.h"

namespace keelson::sim {

class DataCluster final : public MirroredCluster, private control::TrashAccess {
 public:
  using Result = client::Future<client::Done>;

  DataCluster(uint64_t seed, const agent::TrashLimits& limits);

  WrittenData& data() { return data_; }
  const control::Context& admin() const { return admin_; }
  // Calls that began on a host, and did not end with a success or a refusal, or that a move of
  // the mirror has overtaken.
  int interrupted_removals() const { return interrupted_removals_; }

  // Lets time pass. The operation goes on after the timeout.
  template <typename T>
  absl::StatusOr<T> Await(client::Future<T> future, Duration timeout = std::chrono::seconds(200)) {
    const auto result = std::make_shared<std::optional<absl::StatusOr<T>>>();
    std::move(future).Then([result](absl::StatusOr<T> got) { result->emplace(std::move(got)); });
    cluster.world().RunUntil(cluster.world().now() + timeout, [&] { return result->has_value(); });
    return result->value_or(absl::DeadlineExceededError("the user has stopped waiting"));
  }

  // The commands for the application shop.
  Result Up(int64_t copies);
  Result Down(std::optional<control::Disposal> volumes);
  Result Move(std::string volume, std::string host);
  Result BackUp();
  Result Restore(std::optional<std::string> host);

 private:
  // Runs `call` in the host's agent. The caller notices if that agent ends.
  template <typename T>
  client::Future<T> Call(std::string host, std::function<client::Future<T>(agent::Host&)> call);
  Result Report(const std::string& host, const std::string& volume);
  Result RunBackup(model::BackupRequest request);

  client::Future<bool> Remove(api::HostAddress host, std::string name,
                              control::Disposal disposal) override;
  client::Future<std::vector<model::DeletedVolume>> List(api::HostAddress host,
                                                         absl::Duration timeout) override;
  Result Undelete(api::HostAddress host, std::string id) override;
  Result Purge(api::HostAddress host, std::string id) override;

  WrittenData data_{cluster, rules, hosts, &mirrors};
  SimBackups backups_{cluster, hosts, data_};
  control::FakeAgents agents_{client::EventLoop(user)};
  control::Context admin_ = context;
  int interrupted_removals_ = 0;
};

}  // namespace keelson::sim
