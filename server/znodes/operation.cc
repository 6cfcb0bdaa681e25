#include "server/znodes/operation.h"

namespace keelson::server::zookeeper {
namespace {

Operation ReadOperation(OpCode opcode, JuteReader& in) {
  Operation operation{.opcode = opcode, .path = in.Path()};
  if (IsCreate(opcode) || opcode == OpCode::kSetData) operation.data = in.NullableString();
  if (IsCreate(opcode) || opcode == OpCode::kSetAcl) operation.acl = ReadAcl(in);
  if (IsCreate(opcode)) {
    operation.mode = static_cast<CreateMode>(in.Int());
  } else {
    operation.version = in.Int();
  }
  if (opcode == OpCode::kCreateTtl) operation.ttl_ms = in.Long();
  return operation;
}

// Inside a multi, ZooKeeper goes by the flags of a create, and outside by its opcode.
void FitCreateToMulti(Operation* create, JuteReader& in) {
  if (create->opcode == OpCode::kCreateTtl && !HasTtl(create->mode)) {
    create->opcode = OpCode::kCreate;
    create->ttl_ms = -1;
  } else if (!IsKnown(create->mode) ||
             (HasTtl(create->mode) && create->opcode != OpCode::kCreateTtl)) {
    in.Fail();
  }
  if (create->mode == CreateMode::kContainer) create->opcode = OpCode::kCreateContainer;
}

std::vector<Operation> ReadMulti(JuteReader& in) {
  std::vector<Operation> operations;
  while (const std::optional<OpCode> opcode = ReadMultiHeader(in)) {
    const bool is_allowed = IsCreate(*opcode) || opcode == OpCode::kDelete ||
                            opcode == OpCode::kSetData || opcode == OpCode::kCheck;
    if (!is_allowed) in.Fail();
    operations.push_back(ReadOperation(*opcode, in));
    if (IsCreate(*opcode)) FitCreateToMulti(&operations.back(), in);
  }
  return operations;
}

}  // namespace

bool IsCreate(OpCode opcode) {
  return opcode == OpCode::kCreate || opcode == OpCode::kCreate2 ||
         opcode == OpCode::kCreateContainer || opcode == OpCode::kCreateTtl;
}

bool IsWrite(OpCode opcode) {
  return IsCreate(opcode) || opcode == OpCode::kDelete || opcode == OpCode::kSetData ||
         opcode == OpCode::kSetAcl || opcode == OpCode::kMulti || opcode == OpCode::kClose;
}

std::optional<std::vector<Operation>> ParseWrite(OpCode opcode, std::string_view body) {
  if (!IsWrite(opcode)) return std::nullopt;
  JuteReader in(body);
  std::vector<Operation> operations;
  if (opcode == OpCode::kMulti) {
    operations = ReadMulti(in);
  } else if (opcode != OpCode::kClose) {
    operations.push_back(ReadOperation(opcode, in));
  }
  return in.ok() ? std::optional(std::move(operations)) : std::nullopt;
}

}  // namespace keelson::server::zookeeper
