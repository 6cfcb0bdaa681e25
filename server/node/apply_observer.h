// Lets a protocol's front end follow the store in step with the responses to its own writes.
#pragma once

#include <span>

#include "storage/mvcc/types.h"

namespace keelson::server {

// Called on the loop. The store already has the whole slice when BeginSlice is called.
class ApplyObserver {
 public:
  // `changes` stay valid until EndSlice. The slice's writes are answered in between, in log order.
  virtual void BeginSlice(std::span<const storage::Change> changes) = 0;
  virtual void EndSlice() = 0;
  // Changes were skipped or can no longer be trusted: another store has replaced this one, or the
  // member has left service or stops.
  virtual void OnDiscontinuity() = 0;

 protected:
  ~ApplyObserver() = default;
};

}  // namespace keelson::server
