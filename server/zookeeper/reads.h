// Serves the requests that only read the tree, on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/znodes/acl.h"
#include "server/znodes/records.h"
#include "server/zookeeper/request.h"
#include "server/zookeeper/watch_table.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server::zookeeper {

// A larger response ends the read with ResourceExhausted.
inline constexpr size_t kMaxResponseBytes = 128 << 20;

struct ReadSource {
  const storage::ReadView& view;
  int64_t revision;  // REQUIRES: that of the view, if the request is a barrier
  int64_t session;
  const Ids& ids;
};

struct ReadResult {
  Error error = Error::kOk;
  std::string body = {};
  // The watch that the request sets, or 0. The path points into the request.
  WatchKinds watch = 0;
  std::string_view path = {};
  // The read is too long for the loop. Only `watch` and `path` are valid.
  bool is_too_long = false;
};

// Reads on the loop. An error comes from the store, and ends the connection.
absl::StatusOr<ReadResult> Read(const Request& request, const ReadSource& source);

class Reader;

// Repeats a read that was too long for the loop, in slices.
class SlicedRead {
 public:
  SlicedRead(Request request, storage::ReadViewPtr view, const ReadSource& source);
  ~SlicedRead();

  // Returns true once the result is complete.
  absl::StatusOr<bool> Step();
  const Request& request() const { return request_; }
  int64_t revision() const { return source_.revision; }
  ReadResult& result() { return result_; }

 private:
  const Request request_;
  const storage::ReadViewPtr view_;
  const Ids ids_;
  const ReadSource source_;
  ReadResult result_;
  const std::unique_ptr<Reader> reader_;
};

// Any text is accepted as a path. The empty one is the root.
absl::StatusOr<MaybeZnode> ReadZnode(const storage::ReadView& view, std::string_view path,
                                     int64_t revision);

}  // namespace keelson::server::zookeeper
