// Changes the tree in the open request of a batch.
//
// A node's record is written before its parent's, because watchers derive their events from the
// changes of these records, in that order.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/znodes/operation.h"
#include "server/znodes/records.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server::zookeeper {

// A status other than OK comes from the batch. An Error is the client's, and has changed nothing.
class Tree {
 public:
  struct Writer {
    int64_t session = 0;
    const Ids& ids;
    int64_t time_ms = 0;
  };

  // REQUIRES: the open request has not changed a key yet.
  explicit Tree(storage::ApplyBatch& batch) : batch_(batch), zxid_(batch.revision() + 1) {}

  absl::StatusOr<MaybeZnode> Find(std::string_view path);

  // Appends the body of the response to `out` if the operation succeeds. `out` may be null.
  absl::StatusOr<Error> Run(const Operation& operation, const Writer& writer, std::string* out);

  // Deletes a node without checking permissions. REQUIRES: it exists and has no children.
  absl::Status Remove(std::string_view path, const v1::Znode& node);

  absl::Status CreateFixedNodes();

 private:
  absl::StatusOr<Error> Create(const Operation& create, const Writer& writer, std::string* out);
  absl::StatusOr<Error> Delete(const Operation& operation, const Writer& writer);
  absl::StatusOr<Error> Update(const Operation& operation, const Writer& writer, std::string* out);
  absl::Status Insert(std::string_view path, const v1::Znode& node, std::string_view data);
  absl::Status Save(std::string_view path, const v1::Znode& node);

  storage::ApplyBatch& batch_;
  const int64_t zxid_;
};

}  // namespace keelson::server::zookeeper
