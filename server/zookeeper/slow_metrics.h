// The metrics of `mntr` that take too long for the loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "server/seams/beside.h"
#include "server/zookeeper/options.h"

namespace keelson::server {
class Node;
}

namespace keelson::server::zookeeper {

// A metric that could not be read has no value.
struct SlowMetrics {
  std::optional<uint64_t> ephemerals;
  std::optional<OpenFiles> files;
};

// Loop thread only.
class SlowMetricsReader {
 public:
  using Done = std::function<void(const SlowMetrics&)>;

  // Both outlive the reader.
  SlowMetricsReader(Node& node, const Options& options) : node_(node), options_(options) {}

  // Calls `done` in a later turn. Callers that overlap share one result.
  void Read(Done done);

 private:
  class EphemeralCount;

  void ReadSlice(const std::shared_ptr<EphemeralCount>& count);

  Node& node_;
  const Options& options_;
  std::vector<Done> waiting_;
  Lifetime lifetime_;
};

}  // namespace keelson::server::zookeeper
