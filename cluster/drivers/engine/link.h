// The seam between an agent and its engine. Tests put tests/cluster/fake_engine.h behind it.
#pragma once

#include <utility>

#include "base/await.h"
#include "client/keelson/future.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

// Loop thread only.
class Link {
 public:
  virtual ~Link() = default;

  template <typename T>
  client::Future<T> Run(Operation<T> operation) {
    KEELSON_AWAIT_VALUE(reply, Send(std::move(operation.request)));
    co_return operation.read(reply);
  }

  // Yields the response, whatever its status is.
  virtual client::Future<Reply> Send(Request request) = 0;
};

}  // namespace keelson::engine
