// All that following needs of the outside world. kvctl binds it to gRPC and the system, and the
// simulator to its members.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/keelson/raw_calls.h"

namespace keelson::kvctl::follow {

using Stream = client::RawStream;

// Waits for the response to a call that has been started. Call it at most once.
template <typename Response>
using Pending = std::function<absl::StatusOr<Response>()>;

// Reaches the members of one cluster, with its credentials. Nothing is retried.
class Link {
 public:
  virtual ~Link() = default;
  virtual Pending<std::string> Start(const std::string& endpoint, const std::string& method,
                                     std::string request, absl::Duration timeout) = 0;
  virtual std::unique_ptr<Stream> Open(const std::string& endpoint, const std::string& method) = 0;
};

// A temporary file, which no crash leaves behind.
class Scratch {
 public:
  virtual ~Scratch() = default;
  virtual absl::Status Append(std::string_view bytes) = 0;
  // Returns how many bytes it has read.
  virtual absl::StatusOr<size_t> Read(uint64_t offset, size_t size, char* into) const = 0;
  virtual uint64_t size() const = 0;
};

class World {
 public:
  virtual ~World() = default;
  // A monotonic clock.
  virtual absl::Duration Now() const = 0;
  virtual void Wait(absl::Duration duration) = 0;
  // Whether the user has asked the command to end.
  virtual bool IsStopped() const = 0;
  virtual absl::StatusOr<std::unique_ptr<Scratch>> NewScratch() = 0;
  // Reports a step to the user, in one sentence.
  virtual void Say(const std::string& text) = 0;
  // Reports how many bytes of the last step are done.
  virtual void ShowProgress(uint64_t done, uint64_t total) = 0;
};

// Long work calls this often. An error ends the work.
using Meanwhile = std::function<absl::Status()>;

inline absl::Status CheckNotStopped(const World& world) {
  return world.IsStopped() ? absl::CancelledError("the command was interrupted") : absl::OkStatus();
}

}  // namespace keelson::kvctl::follow
