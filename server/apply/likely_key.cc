#include "server/apply/likely_key.h"

#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/apply/wire_field.h"
#include "server/znodes/operation.h"
#include "server/znodes/path.h"
#include "server/znodes/protocol.h"

namespace keelson::server {
namespace {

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

using KeyVisitor = absl::FunctionRef<void(std::string_view)>;

// Ranges, puts and deletes have their key in the same field.
void VisitKeyOf(std::string_view request, KeyVisitor visit) {
  const std::string_view key = FieldOf(request, etcdserverpb::PutRequest::kKeyFieldNumber);
  if (!key.empty()) visit(key);
}

void VisitKeysOfTxn(std::string_view txn, KeyVisitor visit) {
  for (WireField field; TakeField(&txn, &field);) {
    if (field.number == etcdserverpb::TxnRequest::kCompareFieldNumber)
      visit(FieldOf(field.bytes, etcdserverpb::Compare::kKeyFieldNumber));
    WireField op;
    if (field.number == etcdserverpb::TxnRequest::kSuccessFieldNumber &&
        TakeField(&field.bytes, &op) &&
        op.number != etcdserverpb::RequestOp::kRequestTxnFieldNumber)
      VisitKeyOf(op.bytes, visit);
  }
}

void VisitKeysOfZnodes(std::string_view entry, KeyVisitor visit) {
  using Writes = v1::ZooKeeperEntry::Writes;
  std::string_view writes = FieldOf(entry, v1::ZooKeeperEntry::kWritesFieldNumber);
  for (WireField field; TakeField(&writes, &field);) {
    if (field.number != Writes::kWriteFieldNumber) continue;
    // The number has the zigzag encoding, and only that of a close is negative.
    const uint64_t zigzag = FindField(field.bytes, Writes::Write::kOpcodeFieldNumber).value;
    const auto opcode = static_cast<zookeeper::OpCode>(zigzag / 2);
    if (zigzag % 2 != 0 || !zookeeper::IsWrite(opcode)) continue;
    const auto operations =
        zookeeper::ParseWrite(opcode, FieldOf(field.bytes, Writes::Write::kBodyFieldNumber));
    if (!operations) continue;
    for (const zookeeper::Operation& operation : *operations) {
      if (!zookeeper::IsValidPath(operation.path)) continue;
      visit(zookeeper_keys::StatKey(operation.path));
      if (operation.opcode != zookeeper::OpCode::kCheck)
        visit(zookeeper_keys::DataKey(operation.path));
    }
  }
}

}  // namespace

void ForEachLikelyKey(std::string_view entry, KeyVisitor visit) {
  using Entry = v1::LogEntry;
  for (WireField field; TakeField(&entry, &field);) {
    if (field.number == Entry::kTxnFieldNumber) VisitKeysOfTxn(field.bytes, visit);
    if (field.number == Entry::kZookeeperFieldNumber) VisitKeysOfZnodes(field.bytes, visit);
    if (field.number == Entry::kPutFieldNumber || field.number == Entry::kPutsFieldNumber ||
        field.number == Entry::kDeleteRangeFieldNumber)
      VisitKeyOf(field.bytes, visit);
  }
}

std::string_view LikelyKey(std::string_view entry) {
  using Entry = v1::LogEntry;
  for (WireField field; TakeField(&entry, &field);) {
    if (field.number == Entry::kPutFieldNumber || field.number == Entry::kPutsFieldNumber)
      return FieldOf(field.bytes, etcdserverpb::PutRequest::kKeyFieldNumber);
    if (field.number != Entry::kTxnFieldNumber) continue;
    return FieldOf(FieldOf(field.bytes, etcdserverpb::TxnRequest::kCompareFieldNumber),
                   etcdserverpb::Compare::kKeyFieldNumber);
  }
  return {};
}

std::optional<int64_t> LikelyEndedLease(std::string_view entry) {
  for (WireField field; TakeField(&entry, &field);) {
    if (field.number == v1::LogEntry::kZookeeperFieldNumber) return ClosedSession(field.bytes);
    if (field.number == v1::LogEntry::kFollowFieldNumber) return kEveryLease;
    if (field.number != v1::LogEntry::kLeaseRevokeFieldNumber) continue;
    // These bytes come from a client, and may have any form that protobuf accepts.
    etcdserverpb::LeaseRevokeRequest revoke;
    if (revoke.ParseFromArray(field.bytes.data(), static_cast<int>(field.bytes.size())))
      return revoke.id();
  }
  return std::nullopt;
}

}  // namespace keelson::server
