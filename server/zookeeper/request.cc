#include "server/zookeeper/request.h"

#include <algorithm>

#include "server/znodes/operation.h"

namespace keelson::server::zookeeper {
namespace {

struct RequestType {
  OpCode opcode;
  std::string_view name;
  std::string_view short_name;
  Request::Kind kind;
};

constexpr auto kRead = Request::Kind::kRead;
constexpr auto kWrite = Request::Kind::kWrite;
constexpr auto kBarrier = Request::Kind::kBarrier;

constexpr RequestType kRequestTypes[] = {
    {OpCode::kGetData, "getData", "GETD", kRead},
    {OpCode::kSetData, "setData", "SETD", kWrite},
    {OpCode::kCreate, "create", "CREA", kWrite},
    {OpCode::kExists, "exists", "EXIS", kRead},
    {OpCode::kPing, "ping", "PING", kRead},
    {OpCode::kDelete, "delete", "DELE", kWrite},
    {OpCode::kMulti, "multi", "MULT", kWrite},
    {OpCode::kGetChildren, "getChildren", "GETC", kRead},
    {OpCode::kGetChildren2, "getChildren", "GETC", kRead},
    {OpCode::kCreate2, "create", "CREA", kWrite},
    {OpCode::kCreateContainer, "create", "CREA", kWrite},
    {OpCode::kCreateTtl, "create", "CREA", kWrite},
    {OpCode::kSetAcl, "setACL", "SETA", kWrite},
    {OpCode::kClose, "closeSession", "CLOS", kWrite},
    {OpCode::kGetAcl, "getACL", "GETA", kRead},
    {OpCode::kMultiRead, "multiRead", "MLTR", kRead},
    {OpCode::kWhoAmI, "whoAmI", "HOMI", kRead},
    {OpCode::kSync, "sync", "SYNC", kBarrier},
    {OpCode::kAuth, "auth", "NA", kBarrier},
    {OpCode::kSasl, "sasl", "NA", kBarrier},
    {OpCode::kGetEphemerals, "getEphemerals", "GETE", kBarrier},
    {OpCode::kGetAllChildrenNumber, "getAllChildrenNumber", "GETACN", kBarrier},
    {OpCode::kSetWatches, "setWatches", "SETW", kBarrier},
    {OpCode::kSetWatches2, "setWatches", "STW2", kBarrier},
    {OpCode::kAddWatch, "addWatch", "ADDW", kBarrier},
    {OpCode::kCheckWatches, "checkWatches", "CHKW", kBarrier},
    {OpCode::kRemoveWatches, "removeWatches", "REMW", kBarrier},
    {OpCode::kReconfig, "reconfig", "RECO", kBarrier},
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

std::string_view ShortNameOf(OpCode opcode) {
  const RequestType* const type = FindType(opcode);
  return type == nullptr ? "NA" : type->short_name;
}

std::string_view NameOf(OpCode opcode) {
  const RequestType* const type = FindType(opcode);
  return type == nullptr ? "" : type->name;
}

}  // namespace keelson::server::zookeeper
