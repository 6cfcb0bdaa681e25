// Lets a protocol's front end follow the store in step with the responses to its own writes.
#pragma once

#include <span>
#include <vector>

#include "storage/mvcc/types.h"

namespace keelson::server {

// A slice whose changes are too many for memory.
struct LongSlice {
  int64_t first_revision = 0;
  bool may_change_tree = true;  // of ZooKeeper
};

// Called on the loop. The store already has the whole slice when BeginSlice is called.
class ApplyObserver {
 public:
  // `changes` stay valid until EndSlice. The slice's writes are answered in between, in log order.
  virtual void BeginSlice(std::span<const storage::Change> changes) = 0;
  virtual void EndSlice() = 0;
  // The store has the whole slice. Returns the keys whose changes the observer needs. They follow
  // over many turns, among others, in parts that may end inside a revision. Then come BeginSlice
  // without changes, the answers, and EndSlice. Nothing else is applied meanwhile.
  virtual std::vector<storage::KeyRange> BeginLongSlice(const LongSlice& slice) = 0;
  virtual void OnPart(std::span<const storage::Change> changes) = 0;
  // Changes were skipped or can no longer be trusted: another store has replaced this one, or the
  // member has left service or stops.
  virtual void OnDiscontinuity() = 0;
  // Node::CutOff has become true.
  virtual void OnCutOff() {}

 protected:
  ~ApplyObserver() = default;
};

}  // namespace keelson::server
