// Calls and streams of serialized messages, to one member and without retries. `kvctl follow` uses
// them. This header is not installed, and may change in any release.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/keelson/future.h"
#include "client/keelson/options.h"

namespace keelson::client {

namespace internal {
class Core;
}

// One thread at a time. Reads a few megabytes ahead; its destructor ends the stream.
class RawStream {
 public:
  virtual ~RawStream() = default;
  virtual void Send(std::string message, bool is_last) = 0;
  // Returns nothing after `timeout`. The end of the stream is an error.
  virtual absl::StatusOr<std::optional<std::string>> Next(absl::Duration timeout) = 0;
};

// A cheap, thread-safe handle.
class RawCalls {
 public:
  using Metadata = std::vector<std::pair<std::string, std::string>>;

  // With Kv::core() of a client, whose login and TLS settings apply.
  RawCalls(std::shared_ptr<internal::Core> core, Metadata metadata)
      : core_(std::move(core)), metadata_(std::move(metadata)) {}

  const ClientOptions& options() const;

  Future<std::string> CallAsync(const std::string& endpoint, const std::string& method,
                                std::string request, absl::Duration timeout) const;
  std::unique_ptr<RawStream> Open(const std::string& endpoint, const std::string& method) const;

 private:
  std::shared_ptr<internal::Core> core_;
  Metadata metadata_;
};

}  // namespace keelson::client
