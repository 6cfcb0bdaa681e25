// A long multi must not be applied in one turn of the loop.
#include <gtest/gtest.h>

#include "proto/keelson/entry.pb.h"
#include "server/znodes/jute.h"
#include "server/znodes/operation.h"
#include "server/znodes/protocol.h"
#include "storage/mvcc/apply_batch.h"
#include "tests/apply/state_machine.h"

namespace keelson::server::zookeeper {
namespace {

TEST(MultiWorkTest, ManyOperationsOnOneZnodeExceedTheLimitOfWork) {
  StateMachine machine;
  v1::LogEntry entry;
  entry.mutable_zookeeper()->set_session(1);
  entry.mutable_zookeeper()->mutable_open()->set_lease_seconds(10);
  ASSERT_EQ(machine.ApplyEntry(entry).status, absl::OkStatus());

  auto& writes = *entry.mutable_zookeeper()->mutable_writes();
  writes.set_attachment(machine.store().revision());
  auto& multi = *writes.add_write();
  multi.set_opcode(static_cast<int32_t>(OpCode::kMulti));
  JuteWriter out(multi.mutable_body());
  for (int i = 0; i < 5000; ++i) {
    WriteMultiHeader(OpCode::kCheck, out);
    out.String("/");
    out.Int(-1);
  }
  WriteMultiEnd(out);
  const auto batch = machine.store().NewBatch();
  batch->LimitWork(2000);
  EXPECT_TRUE(storage::IsTooMuchWork(machine.applier().Apply(entry, true, *batch).status));
}

}  // namespace
}  // namespace keelson::server::zookeeper
