#include "server/apply/likely_key.h"

#include "base/bytes.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"

namespace keelson::server {
namespace {

// The bytes of the first field `number` of a protobuf message; empty if it is not found.
std::string_view FieldOf(std::string_view message, uint64_t number) {
  constexpr uint64_t kVarint = 0, kBytes = 2;
  uint64_t tag = 0, value = 0;
  while (TakeVarint(&message, &tag) && TakeVarint(&message, &value)) {
    if ((tag & 7) == kVarint) continue;
    if ((tag & 7) != kBytes || value > message.size()) break;
    if (tag >> 3 == number) return message.substr(0, value);
    message.remove_prefix(value);
  }
  return {};
}

}  // namespace

std::string_view LikelyKey(std::string_view entry) {
  const std::string_view put = FieldOf(entry, v1::LogEntry::kPutFieldNumber);
  if (!put.empty()) return FieldOf(put, etcdserverpb::PutRequest::kKeyFieldNumber);
  const std::string_view txn = FieldOf(entry, v1::LogEntry::kTxnFieldNumber);
  return FieldOf(FieldOf(txn, etcdserverpb::TxnRequest::kCompareFieldNumber),
                 etcdserverpb::Compare::kKeyFieldNumber);
}

}  // namespace keelson::server
