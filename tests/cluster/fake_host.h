// The seams of one agent, all in memory, with a clock that the test moves.
#pragma once

#include <utility>

#include "client/keelson/client.h"
#include "cluster/drivers/engine/workers.h"
#include "tests/client/fake_core.h"
#include "tests/cluster/fake_disk.h"
#include "tests/cluster/fake_engine.h"

namespace keelson::testing {

struct FakeHost {
  FakeHost() { core.scheduler->SetInLoop(true); }

  void Advance(absl::Duration time = absl::Milliseconds(10)) const {
    core.scheduler->Advance(time);
  }

  // Runs the loop for a moment. Returns an error if the future is not ready by then.
  template <typename T>
  absl::StatusOr<T> Finish(client::Future<T> future) const {
    Advance();
    return future.IsReady() ? future.Get() : absl::DeadlineExceededError("the future is not ready");
  }

  template <typename T>
  client::Future<T> Ready(T value) const {
    const client::Promise<T> promise(loop);
    promise.Set(std::move(value));
    return promise.GetFuture();
  }

  FakeCore core;
  const client::Client client{core.core};
  const client::EventLoop loop{core.scheduler};
  FakeEngine engine{loop};
  FakeDisk disk;
  keelson::engine::Workers workers{loop, 0};
};

}  // namespace keelson::testing
