// Serves the most frequent read, the newest pair of one key, without a RangeReader.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "proto/etcd/rpc.pb.h"
#include "server/call/call.h"
#include "server/seams/beside.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

class Node;

bool AsksForOnePair(const etcdserverpb::RangeRequest& request);

// A get that misses the cache may wait for the disk. The loop reads the first few of a turn, which
// also fills the cache, and the read lane takes the others in batches. Loop thread only.
class SingleGets {
 public:
  // Takes over a get whose value is too large for a batch.
  using ReadLarge = std::function<void(const std::shared_ptr<Call>&, etcdserverpb::RangeRequest&)>;

  SingleGets(Node& node, ReadLarge read_large) : node_(node), read_large_(std::move(read_large)) {}

  // A Budget::ReadAttempt, which may move from `request` if it succeeds.
  // REQUIRES: AsksForOnePair, and the caller may read.
  bool Serve(const std::shared_ptr<Call>& call, etcdserverpb::RangeRequest& request,
             size_t max_bytes);

 private:
  struct Get {
    etcdserverpb::RangeRequest request;
    etcdserverpb::ResponseHeader header;
    storage::ReadViewPtr view;
  };

  void StartBatch();

  Node& node_;
  const ReadLarge read_large_;
  size_t misses_ = 0;  // in this turn
  size_t on_lane_ = 0;
  // These two are the next batch. The calls never leave the loop.
  std::vector<Get> gets_;
  std::vector<std::shared_ptr<Call>> calls_;
  Lifetime lifetime_;
};

}  // namespace keelson::server
