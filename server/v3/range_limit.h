// Refuses a write whose ranges are too large, before it is proposed. Apply holds all pairs of a
// write in memory on every member, and again after each restart until it has succeeded.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "server/budget/account.h"
#include "server/seams/beside.h"

namespace keelson::server {

class Node;

// It measures with a linearizable read. Concurrent writes can still let a request exceed the limit.
// Loop thread only.
class RangeLimit {
 public:
  using Done = std::function<void(const absl::Status& refusal)>;

  explicit RangeLimit(Node& node) : node_(node) {}

  // Whether the request needs a Check.
  bool Concerns(const etcdserverpb::DeleteRangeRequest& request) const;
  bool Concerns(const etcdserverpb::TxnRequest& request) const;

  // Reads the ranges of a delete or a transaction; long ones are read beside the loop.
  template <typename Request>
  void Check(const Request& request, const AccountPtr& account, Done done);

 private:
  class Meter;

  bool IsInForce() const;
  void Continue(const std::shared_ptr<Meter>& meter, const AccountPtr& account, Done done);

  Node& node_;
  Lifetime lifetime_;
};

}  // namespace keelson::server
