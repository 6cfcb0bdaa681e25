// etcdserverpb.Maintenance.
#pragma once

#include <memory>

#include "server/call/call.h"

namespace keelson::server {

class Methods;
class Node;

// Loop thread only. `node` outlives the service, it its calls.
class MaintenanceService {
 public:
  explicit MaintenanceService(Node& node) : node_(node) {}
  void AddTo(Methods& methods);
  // Sends Keelson's archive, not etcd's file, to clients that name no snapshot format.
  void SendArchivesByDefault() { archives_by_default_ = true; }

 private:
  void AddHashes(Methods& methods);
  void AddMoves(Methods& methods);
  void Status(Call& call);
  void Snapshot(std::shared_ptr<Call> call);
  Node& node_;
  bool archives_by_default_ = false;
};

}  // namespace keelson::server
