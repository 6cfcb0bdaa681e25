// The Link to a real engine: each request blocks one worker thread.
#pragma once

#include <utility>

#include "cluster/drivers/engine/link.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::engine {

class DockerLink final : public Link {
 public:
  // Both outlive it.
  DockerLink(const Docker& docker, Workers& workers) : docker_(docker), workers_(workers) {}

  client::Future<Reply> Send(Request request) override {
    return workers_.Run([this, request = std::move(request)] { return docker_.Call(request); });
  }

 private:
  const Docker& docker_;
  Workers& workers_;
};

}  // namespace keelson::engine
