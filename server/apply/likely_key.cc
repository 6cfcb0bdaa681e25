#include "server/apply/likely_key.h"

#include "base/bytes.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "server/znodes/protocol.h"

namespace keelson::server {
namespace {

struct WireField {
  uint64_t number = 0;
  uint64_t value = 0;           // of a varint or a fixed64
  std::string_view bytes = {};  // of a string or a message
};

// Takes the next field of a protobuf message. Returns false at its end or at damage.
bool TakeField(std::string_view* message, WireField* field) {
  constexpr uint64_t kVarint = 0, kFixed64 = 1, kBytes = 2;
  uint64_t tag = 0;
  if (!TakeVarint(message, &tag)) return false;
  *field = {.number = tag >> 3};
  if ((tag & 7) == kFixed64) return TakeLittle(message, &field->value);
  if (!TakeVarint(message, &field->value)) return false;
  if ((tag & 7) == kVarint) return true;
  if ((tag & 7) != kBytes || field->value > message->size()) return false;
  field->bytes = message->substr(0, field->value);
  message->remove_prefix(field->value);
  return true;
}

// The first field `number`; empty if it is not found.
WireField FindField(std::string_view message, uint64_t number) {
  for (WireField field; TakeField(&message, &field);) {
    if (field.number == number) return field;
  }
  return {};
}

std::string_view FieldOf(std::string_view message, uint64_t number) {
  return FindField(message, number).bytes;
}

std::optional<int64_t> ClosedSession(std::string_view entry) {
  using Entry = v1::ZooKeeperEntry;
  constexpr uint64_t kZigZagClose = -2 * static_cast<int64_t>(zookeeper::OpCode::kClose) - 1;
  std::string_view writes = FieldOf(entry, Entry::kWritesFieldNumber);
  for (WireField field; TakeField(&writes, &field);) {
    if (field.number == Entry::Writes::kWriteFieldNumber &&
        FindField(field.bytes, Entry::Writes::Write::kOpcodeFieldNumber).value == kZigZagClose) {
      return static_cast<int64_t>(FindField(entry, Entry::kSessionFieldNumber).value);
    }
  }
  return std::nullopt;
}

}  // namespace

std::string_view LikelyKey(std::string_view entry) {
  const std::string_view put = FieldOf(entry, v1::LogEntry::kPutFieldNumber);
  if (!put.empty()) return FieldOf(put, etcdserverpb::PutRequest::kKeyFieldNumber);
  const std::string_view txn = FieldOf(entry, v1::LogEntry::kTxnFieldNumber);
  return FieldOf(FieldOf(txn, etcdserverpb::TxnRequest::kCompareFieldNumber),
                 etcdserverpb::Compare::kKeyFieldNumber);
}

std::optional<int64_t> LikelyEndedLease(std::string_view entry) {
  for (WireField field; TakeField(&entry, &field);) {
    if (field.number == v1::LogEntry::kZookeeperFieldNumber) return ClosedSession(field.bytes);
    if (field.number != v1::LogEntry::kLeaseRevokeFieldNumber) continue;
    // These bytes come from a client, and may have any form that protobuf accepts.
    etcdserverpb::LeaseRevokeRequest revoke;
    if (revoke.ParseFromArray(field.bytes.data(), static_cast<int>(field.bytes.size())))
      return revoke.id();
  }
  return std::nullopt;
}

}  // namespace keelson::server
