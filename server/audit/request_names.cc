#include "server/audit/request_names.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/escape.h"
#include "base/utf8.h"
#include "base/view.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "proto/etcd/rpc.pb.h"
#include "storage/mvcc/codec.h"

namespace keelson::server {
namespace {

using Form = AuditRow::Form;
using Kind = AuditRow::Kind;
using Name = AuditRow::Name;

constexpr Name kKey{1, "key"};
constexpr Name kRangeEnd{2, "range_end"};
constexpr Name kGlob{1000, "glob"};
constexpr Name kUser{1, "user"};
constexpr Name kRole{1, "role"};
constexpr Name kLease{1, "lease", Form::kId};
constexpr Name kMember{1, "member", Form::kId};
constexpr Name kKeyOfLeader{2, "key", Form::kText, 1};

constexpr AuditRow kRows[] = {
    {"/etcdserverpb.KV/Range", Kind::kRead, {kKey, kRangeEnd, kGlob}},
    {"/etcdserverpb.KV/RangeStream", Kind::kRead, {kKey, kRangeEnd, kGlob}},
    {"/etcdserverpb.KV/Put", Kind::kChange, {kKey}},
    {"/etcdserverpb.KV/DeleteRange", Kind::kChange, {kKey, kRangeEnd, kGlob}},
    {"/etcdserverpb.KV/Txn", Kind::kTxn},
    {"/etcdserverpb.KV/Compact", Kind::kChange, {Name{1, "revision", Form::kNumber}}},
    {"/etcdserverpb.Watch/Watch",
     Kind::kWatch,
     {Name{1, "key", Form::kText, 1}, Name{2, "range_end", Form::kText, 1},
      Name{1000, "glob", Form::kText, 1}}},
    {"/etcdserverpb.Lease/LeaseGrant", Kind::kChange, {Name{2, "lease", Form::kId}}},
    {"/etcdserverpb.Lease/LeaseRevoke", Kind::kChange, {kLease}},
    {"/etcdserverpb.Lease/LeaseKeepAlive", Kind::kRead},
    {"/etcdserverpb.Lease/LeaseTimeToLive", Kind::kRead, {kLease}},
    {"/etcdserverpb.Lease/LeaseLeases", Kind::kRead},
    {"/etcdserverpb.Cluster/MemberAdd", Kind::kChange, {Name{1, "peer_url"}}},
    {"/etcdserverpb.Cluster/MemberRemove", Kind::kChange, {kMember}},
    {"/etcdserverpb.Cluster/MemberUpdate", Kind::kChange, {kMember, Name{2, "peer_url"}}},
    {"/etcdserverpb.Cluster/MemberList", Kind::kRead},
    {"/etcdserverpb.Cluster/MemberPromote", Kind::kChange, {kMember}},
    {"/etcdserverpb.Maintenance/Alarm",
     Kind::kAlarm,
     {Name{1, "action", Form::kNumber}, Name{2, "member", Form::kId},
      Name{3, "alarm", Form::kNumber}}},
    {"/etcdserverpb.Maintenance/Status", Kind::kRead},
    {"/etcdserverpb.Maintenance/Defragment", Kind::kChange},
    {"/etcdserverpb.Maintenance/Hash", Kind::kRead},
    {"/etcdserverpb.Maintenance/HashKV", Kind::kRead},
    {"/etcdserverpb.Maintenance/Snapshot", Kind::kChange},
    {"/etcdserverpb.Maintenance/MoveLeader", Kind::kChange, {kMember}},
    {"/etcdserverpb.Maintenance/Downgrade", Kind::kChange, {Name{2, "version"}}},
    {"/etcdserverpb.Auth/AuthEnable", Kind::kChange},
    {"/etcdserverpb.Auth/AuthDisable", Kind::kChange},
    {"/etcdserverpb.Auth/AuthStatus", Kind::kRead},
    {"/etcdserverpb.Auth/Authenticate", Kind::kChange, {kUser}},
    {"/etcdserverpb.Auth/UserAdd", Kind::kChange, {kUser}},
    {"/etcdserverpb.Auth/UserGet", Kind::kRead, {kUser}},
    {"/etcdserverpb.Auth/UserList", Kind::kRead},
    {"/etcdserverpb.Auth/UserDelete", Kind::kChange, {kUser}},
    {"/etcdserverpb.Auth/UserChangePassword", Kind::kChange, {kUser}},
    {"/etcdserverpb.Auth/UserGrantRole", Kind::kChange, {kUser, Name{2, "role"}}},
    {"/etcdserverpb.Auth/UserRevokeRole", Kind::kChange, {kUser, Name{2, "role"}}},
    {"/etcdserverpb.Auth/RoleAdd", Kind::kChange, {kRole}},
    {"/etcdserverpb.Auth/RoleGet", Kind::kRead, {kRole}},
    {"/etcdserverpb.Auth/RoleList", Kind::kRead},
    {"/etcdserverpb.Auth/RoleDelete", Kind::kChange, {kRole}},
    {"/etcdserverpb.Auth/RoleGrantPermission",
     Kind::kChange,
     {kRole, Name{2, "key", Form::kText, 2}, Name{3, "range_end", Form::kText, 2}}},
    {"/etcdserverpb.Auth/RoleRevokePermission",
     Kind::kChange,
     {kRole, Name{2, "key"}, Name{3, "range_end"}}},
    {"/v3lockpb.Lock/Lock", Kind::kChange, {kKey, Name{2, "lease", Form::kId}}},
    {"/v3lockpb.Lock/Unlock", Kind::kChange, {kKey}},
    {"/v3electionpb.Election/Campaign", Kind::kChange, {kKey, Name{2, "lease", Form::kId}}},
    {"/v3electionpb.Election/Proclaim", Kind::kChange, {kKeyOfLeader}},
    {"/v3electionpb.Election/Leader", Kind::kRead, {kKey}},
    {"/v3electionpb.Election/Observe", Kind::kRead, {kKey}},
    {"/v3electionpb.Election/Resign", Kind::kChange, {kKeyOfLeader}},
    {"/keelson.v1.Authority/Trust", Kind::kRead},
    {"/keelson.v1.Authority/Join", Kind::kChange, {Name{2, "identity"}}},
    {"/keelson.v1.Authority/Renew", Kind::kChange, {Name{1, "identity"}}},
    {"/keelson.v1.Authority/CreateToken", Kind::kChange, {kRole}},
    {"/keelson.v1.Authority/ListIdentities", Kind::kRead},
    {"/keelson.v1.Authority/Revoke", Kind::kChange, {Name{1, "identity"}}},
    {"/keelson.v1.Authority/Rotate", Kind::kChange},
    {"/keelson.v1.Access/May", Kind::kRead, {kUser, Name{2, "identity"}}},
    {"/keelson.v1.History/Stamps", Kind::kRead, {kKey}},
    {"/keelson.v1.History/RevisionAt", Kind::kRead},
    {"/keelson.v1.History/Revert",
     Kind::kChange,
     {Name{1, "prefix"}, Name{2, "revision", Form::kNumber}, Name{3, "dry_run", Form::kNumber}}},
    {"/keelson.v1.Upgrade/Status", Kind::kRead},
    {"/keelson.v1.Upgrade/Finalize", Kind::kChange},
    {"/keelson.v1.Follow/Status", Kind::kRead},
    {"/keelson.v1.Follow/Write", Kind::kChange, {Name{1, "mode", Form::kNumber, 2}}},
    {"/keelson.v1.Backup/ReadLog", Kind::kRead},
    {"/keelson.v1.Backup/HashState", Kind::kRead},
    {"/keelson.v1.Traffic/Measure", Kind::kRead},
    {"/keelson.v1.Secrets/Seal", Kind::kChange},
    {"/keelson.v1.Secrets/Open", Kind::kChange, {Name{1, "secret"}}},
    {"/grpc.health.v1.Health/Check", Kind::kRead},
    {"/grpc.health.v1.Health/Watch", Kind::kRead},
    {"/grpc.health.v1.Health/List", Kind::kRead},
    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Kind::kRead},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Kind::kRead},
};

// Every RPC of the .proto files.
constexpr std::string_view kRpcs[] = {
#include "proto/rpc_names.inc"
};

constexpr const AuditRow* FindRow(std::string_view rpc) {
  for (const AuditRow& row : kRows) {
    if (row.rpc == rpc) return &row;
  }
  return nullptr;
}

static_assert(std::all_of(std::begin(kRpcs), std::end(kRpcs),
                          [](std::string_view rpc) { return FindRow(rpc) != nullptr; }),
              "an RPC of the .proto files has no row above");

constexpr std::array<bool, 256> kIsPlain = [] {
  std::array<bool, 256> plain{};
  for (size_t c = 0x20; c < 0x7f; ++c) plain[c] = c != '"' && c != '\\';
  return plain;
}();

bool IsPlain(char c) { return kIsPlain[static_cast<unsigned char>(c)]; }

// Appends what stands at the front of `text` and is not plain; returns its length.
size_t AppendSpecial(std::string_view text, std::string* json) {
  const char c = text[0];
  const auto byte = static_cast<unsigned char>(c);
  if (c == '"') {
    json->append("\\\"");
  } else if (c == '\\') {
    json->append("\\\\\\\\");
  } else if (byte < 0x80) {
    absl::StrAppendFormat(json, "\\u%04x", byte);
  } else if (const size_t length = Utf8Length(text); length > 0) {
    json->append(EscapeJsonControls(text.substr(0, length)));
    return length;
  } else {
    absl::StrAppendFormat(json, "\\\\x%02x", byte);
  }
  return 1;
}

struct Found {
  std::string_view text;
  uint64_t value = 0;
};
using AllFound = std::array<Found, std::tuple_size_v<decltype(AuditRow::names)>>;

// The last field of a number counts, as for who parses the message.
void Collect(std::string_view message, uint32_t inside, const AuditRow& row, AllFound* found) {
  for (MessageFields fields(message); fields.Next();) {
    bool has_names = false;
    for (size_t i = 0; i < row.names.size(); ++i) {
      const Name& name = row.names[i];
      has_names = has_names || (inside == 0 && name.inside == fields.number());
      const bool fits = fields.has_bytes() == (name.form == Form::kText);
      if (name.inside != inside || name.field != fields.number() || !fits) continue;
      (*found)[i] = {.text = fields.bytes(), .value = fields.value()};
    }
    if (has_names && fields.has_bytes()) Collect(fields.bytes(), fields.number(), row, found);
  }
}

void AppendName(const Name& name, const Found& found, std::string* json) {
  if (found.text.empty() && found.value == 0) return;
  absl::StrAppend(json, ",\"", ToAbsl(name.shown), "\":");
  switch (name.form) {
    case Form::kText:
      return AppendAuditText(found.text, json);
    case Form::kNumber:
      absl::StrAppend(json, static_cast<int64_t>(found.value));
      return;
    case Form::kId:
      absl::StrAppend(json, "\"", absl::Hex(found.value), "\"");
      return;
  }
}

// The writes of a transaction, a bounded number of them.
class Writes {
 public:
  // With those of transactions inside of it.
  void Add(const google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& branch) {
    for (const auto& op : branch) {
      if (op.has_request_put()) Add(op.request_put().key(), "");
      if (op.has_request_delete_range()) {
        Add(op.request_delete_range().key(), op.request_delete_range().range_end());
      }
      if (!op.has_request_txn()) continue;
      Add(op.request_txn().success());
      Add(op.request_txn().failure());
    }
  }
  void AppendTo(const char* name, std::string* json) const {
    if (count_ == 0) return;
    absl::StrAppend(json, ",\"", name, "\":[", shown_, "]");
    if (count_ > kMost) absl::StrAppend(json, ",\"", name, "_writes\":", count_);
  }
  bool empty() const { return count_ == 0; }

 private:
  static constexpr int kMost = 16;

  void Add(const std::string& key, const std::string& range_end) {
    if (++count_ > kMost) return;
    shown_.append(shown_.empty() ? "{\"key\":" : ",{\"key\":");
    AppendAuditText(key, &shown_);
    AppendName(kRangeEnd, {.text = range_end}, &shown_);
    shown_.push_back('}');
  }

  std::string shown_;
  int count_ = 0;
};

AuditedRequest LookAtTxn(std::string_view request) {
  etcdserverpb::TxnRequest txn;
  if (!txn.ParseFromArray(request.data(), static_cast<int>(request.size()))) return {};
  Writes success;
  Writes failure;
  success.Add(txn.success());
  failure.Add(txn.failure());
  AuditedRequest looked{.changes = !success.empty() || !failure.empty(), .names = ""};
  success.AppendTo("success", &looked.names);
  failure.AppendTo("failure", &looked.names);
  return looked;
}

}  // namespace

bool MessageFields::Next() { return NextText() || NextOfAnyType(); }

// Most fields of a request are texts, and each call pays for them.
bool MessageFields::NextText() {
  constexpr uint64_t kText = 2;
  std::string_view at = rest_;
  uint64_t tag = 0;
  uint64_t size = 0;
  if (!TakeVarint(&at, &tag) || (tag & 7) != kText || tag > UINT32_MAX) return false;
  if (!TakeVarint(&at, &size) || size > at.size()) return false;
  number_ = static_cast<uint32_t>(tag >> 3);
  has_bytes_ = true;
  value_ = 0;
  bytes_ = at.substr(0, size);
  rest_ = at.substr(size);
  return true;
}

bool MessageFields::NextOfAnyType() {
  using google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(rest_.data()),
                                               static_cast<int>(rest_.size()));
  const uint32_t tag = input.ReadTag();
  if (tag == 0) return false;
  number_ = tag >> 3;
  value_ = 0;
  bytes_ = {};
  const auto type = WireFormatLite::GetTagWireType(tag);
  has_bytes_ = type == WireFormatLite::WIRETYPE_LENGTH_DELIMITED;
  if (has_bytes_) {
    uint32_t size = 0;
    if (!input.ReadVarint32(&size)) return false;
    const auto begin = static_cast<size_t>(input.CurrentPosition());
    if (size > rest_.size() - begin) return false;
    bytes_ = rest_.substr(begin, size);
    rest_.remove_prefix(begin + size);
    return true;
  }
  const bool read = type == WireFormatLite::WIRETYPE_VARINT
                        ? input.ReadVarint64(&value_)
                        : WireFormatLite::SkipField(&input, tag);
  rest_.remove_prefix(static_cast<size_t>(input.CurrentPosition()));
  return read;
}

void AppendAuditText(std::string_view text, std::string* json) {
  constexpr size_t kMostBytes = 256;
  json->push_back('"');
  size_t at = 0;
  while (at < text.size() && at < kMostBytes) {
    size_t end = at;
    while (end < text.size() && end < kMostBytes && IsPlain(text[end])) ++end;
    json->append(text.substr(at, end - at));
    at = end;
    if (at < text.size() && at < kMostBytes) at += AppendSpecial(text.substr(at), json);
  }
  if (at < text.size()) absl::StrAppend(json, "... (", text.size(), " bytes)");
  json->push_back('"');
}

const AuditRow& AuditRowOf(std::string_view rpc) {
  const AuditRow* const row = FindRow(rpc);
  KEELSON_CHECK(row != nullptr, "an RPC has a row in request_names.cc");
  return *row;
}

AuditedRequest LookAt(const AuditRow& row, std::string_view request) {
  if (row.kind == Kind::kTxn) return LookAtTxn(request);
  AllFound found;
  Collect(request, 0, row, &found);
  AuditedRequest looked{.changes = row.kind == Kind::kChange || row.kind == Kind::kWatch ||
                                   (row.kind == Kind::kAlarm && found[0].value != 0),
                        .names = ""};
  constexpr size_t kMostOfThem = 96;  // one allocation for nearly all of them
  looked.names.reserve(kMostOfThem);
  for (size_t i = 0; i < found.size(); ++i) AppendName(row.names[i], found[i], &looked.names);
  return looked;
}

}  // namespace keelson::server
