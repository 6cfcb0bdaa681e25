// Collects the pairs that a delete returns. Beyond the first ones it keeps only their wire form:
// as messages they would take several times the memory of the response.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "proto/etcd/rpc.pb.h"
#include "storage/mvcc/types.h"

namespace keelson::server {

class DeletedPairs {
 public:
  struct Options {
    uint64_t response_bytes = UINT64_MAX;  // The response takes pairs until it exceeds this.
    bool wants_rest = true;
    uint64_t store_bytes = 0;  // bounds the rest
  };
  DeletedPairs(etcdserverpb::DeleteRangeResponse* response, const Options& options)
      : response_(response), options_(options) {}

  etcdserverpb::DeleteRangeResponse* response() const { return response_; }
  void Add(const storage::KeyValueRef& pair);
  // The bytes that follow the serialized response, or null.
  std::shared_ptr<const std::string> rest() const { return rest_; }

 private:
  etcdserverpb::DeleteRangeResponse* const response_;
  const Options options_;
  uint64_t response_bytes_ = 0;
  std::shared_ptr<std::string> rest_;
};

}  // namespace keelson::server
