// Docker's API over its unix socket, as blocking calls.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/drivers/engine/blocking_link.h"

namespace keelson::engine {

// Receives bytes part by part. Returns false to end the transfer.
using ByteSink = std::function<bool(std::string_view part)>;
// Returns the next part of some bytes, or an empty string at their end.
using ByteSource = std::function<absl::StatusOr<std::string>()>;

// Any thread.
class Docker final : public BlockingLink {
 public:
  // The versions of the API that this program supports. An engine below them is refused.
  static constexpr int kMinMinor = 40;
  static constexpr int kMaxMinor = 52;

  explicit Docker(std::string socket);

  // The functions below are for this folder: other folders use Run and the *_api.h headers.

  absl::StatusOr<Reply> Call(const Request& request) const override;

  // Passes the body of a successful response to `sink` as it arrives. The transfer ends once
  // `is_cancelled` returns true, which is checked about once a second while the engine is silent.
  absl::Status Receive(const Request& request, const ByteSink& sink,
                       const std::function<bool()>& is_cancelled = nullptr) const;

  // Sends the bytes of `source` as the body. If `source` fails, the request is aborted and the
  // error of `source` is returned.
  absl::StatusOr<Reply> Upload(const Request& request, const ByteSource& source) const;

  // A connection that has become the standard streams of a process. The caller closes it.
  struct Stream {
    int descriptor = -1;
    std::string early = {};  // output that arrived together with the response's header
  };
  absl::StatusOr<Stream> Hijack(const Request& request) const;

  const std::string& socket() const { return socket_; }

 private:
  struct Transfer;

  absl::Status Perform(const Request& request, Transfer* transfer) const;
  absl::Status PerformVersioned(Request request, Transfer* transfer) const;
  // "/v1.41", as negotiated with the engine. Negotiated again after a failed request.
  absl::StatusOr<std::string> Version() const;
  absl::StatusOr<std::string> Negotiate() const;

  const std::string socket_;
  mutable std::mutex mutex_;     // guards version_
  mutable std::string version_;  // "": not known
};

}  // namespace keelson::engine
