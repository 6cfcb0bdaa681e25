#include "server/zookeeper/request.h"

#include <algorithm>

#include "server/znodes/operation.h"

namespace keelson::server::zookeeper {
namespace {

struct RequestType {
  OpCode opcode;
  std::string_view name;
  Request::Kind kind;
};

constexpr auto kRead = Request::Kind::kRead;
constexpr auto kWrite = Request::Kind::kWrite;
constexpr auto kBarrier = Request::Kind::kBarrier;

constexpr RequestType kRequestTypes[] = {
    {OpCode::kGetData, "getData", kRead},
    {OpCode::kSetData, "setData", kWrite},
    {OpCode::kCreate, "create", kWrite},
    {OpCode::kExists, "exists", kRead},
    {OpCode::kPing, "ping", kRead},
    {OpCode::kDelete, "delete", kWrite},
    {OpCode::kMulti, "multi", kWrite},
    {OpCode::kGetChildren, "getChildren", kRead},
    {OpCode::kGetChildren2, "getChildren", kRead},
    {OpCode::kCreate2, "create", kWrite},
    {OpCode::kCreateContainer, "create", kWrite},
    {OpCode::kCreateTtl, "create", kWrite},
    {OpCode::kSetAcl, "setACL", kWrite},
    {OpCode::kClose, "closeSession", kWrite},
    {OpCode::kGetAcl, "getACL", kRead},
    {OpCode::kMultiRead, "multiRead", kRead},
    {OpCode::kWhoAmI, "whoAmI", kRead},
    {OpCode::kSync, "sync", kBarrier},
    {OpCode::kAuth, "auth", kBarrier},
    {OpCode::kSasl, "sasl", kBarrier},
    {OpCode::kGetEphemerals, "getEphemerals", kBarrier},
    {OpCode::kGetAllChildrenNumber, "getAllChildrenNumber", kBarrier},
    {OpCode::kSetWatches, "setWatches", kBarrier},
    {OpCode::kSetWatches2, "setWatches", kBarrier},
    {OpCode::kAddWatch, "addWatch", kBarrier},
    {OpCode::kCheckWatches, "checkWatches", kBarrier},
    {OpCode::kRemoveWatches, "removeWatches", kBarrier},
    {OpCode::kReconfig, "reconfig", kBarrier},
};

const RequestType* FindType(OpCode opcode) {
  const auto* const found = std::find_if(std::begin(kRequestTypes), std::end(kRequestTypes),
                                         [opcode](auto& type) { return type.opcode == opcode; });
  return found == std::end(kRequestTypes) ? nullptr : found;
}

void ExamineWrite(Request* write) {
  const auto operations = ParseWrite(write->opcode, write->body);
  if (!operations) return write->Refuse(Error::kUnreadable);
  write->operations = std::max<size_t>(operations->size(), 1);
  write->grows = std::any_of(operations->begin(), operations->end(), [](const Operation& one) {
    return one.opcode != OpCode::kDelete && one.opcode != OpCode::kCheck;
  });
}

}  // namespace

std::optional<Request> ParseRequest(std::string_view frame, Instant now) {
  JuteReader in(frame);
  Request request{.xid = in.Int(), .opcode = static_cast<OpCode>(in.Int()), .received = now};
  if (!in.ok()) return std::nullopt;
  request.body = in.rest();
  if (const RequestType* const type = FindType(request.opcode)) request.kind = type->kind;
  if (request.kind == kWrite) ExamineWrite(&request);
  return request;
}

std::string_view NameOf(OpCode opcode) {
  const RequestType* const type = FindType(opcode);
  return type == nullptr ? "" : type->name;
}

}  // namespace keelson::server::zookeeper
