// The condition under which the store accepts a write of the scheduler leader.
#pragma once

#include <cstdint>

#include "client/keelson/kv.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::agent {

// A fence is the create revision of the election key, so it names one leadership. The transaction
// succeeds only during that leadership.
inline client::Txn Fenced(client::Txn txn, int64_t fence) {
  txn.If(client::Compare::CreateRevision(cluster_keys::kScheduler).Equals(fence));
  return txn;
}

}  // namespace keelson::agent
