#include "server/apply/plain_puts.h"

#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/wire_field.h"

namespace keelson::server {

std::optional<PlainPut> ReadPlainPut(std::string_view request) {
  using Request = etcdserverpb::PutRequest;
  PlainPut put;
  for (WireField field; !request.empty();) {
    if (!TakeField(&request, &field)) return std::nullopt;
    if (field.Is(Request::kKeyFieldNumber, WireField::kBytes)) {
      put.key = field.bytes;
    } else if (field.Is(Request::kValueFieldNumber, WireField::kBytes)) {
      put.value = field.bytes;
    } else if (field.Is(Request::kLeaseFieldNumber, WireField::kVarint)) {
      put.lease = static_cast<int64_t>(field.value);
    } else {
      return std::nullopt;
    }
  }
  return put.key.empty() ? std::nullopt : std::optional(put);
}

bool ReadPlainPuts(std::string_view entry, PlainPuts* out) {
  out->puts.clear();
  out->head = {};
  WireField field;
  for (std::string_view rest = entry; !rest.empty();) {
    if (!TakeField(&rest, &field)) return false;
    if (field.number < v1::LogEntry::kPutFieldNumber && out->puts.empty()) {
      out->head = entry.substr(0, entry.size() - rest.size());
      continue;
    }
    const bool is_alone =
        field.number == v1::LogEntry::kPutFieldNumber && out->puts.empty() && rest.empty();
    if (!is_alone && field.number != v1::LogEntry::kPutsFieldNumber) return false;
    const std::optional<PlainPut> put = ReadPlainPut(field.bytes);
    if (!put) return false;
    out->puts.push_back(*put);
  }
  return !out->puts.empty();
}

}  // namespace keelson::server
