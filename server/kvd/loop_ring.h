// A WriteRing whose writes end on the loop.
#pragma once

#include <asio/posix/stream_descriptor.hpp>
#include <memory>
#include <utility>

#include "server/loop/asio_loop.h"
#include "storage/fs/write_ring.h"

namespace keelson::server {

// Loop thread only. The loop does not run any more once this is destroyed.
class LoopRing {
 public:
  LoopRing(AsioLoop& loop, bool wanted) : loop_(loop), readable_(loop.context()) {
    if (wanted) ring_ = storage::WriteRing::Open().value_or(nullptr);
    if (ring_ == nullptr) return;
    readable_.assign(ring_->descriptor());
    Await();
  }
  ~LoopRing() { readable_.release(); }

  // Null if it is not wanted or the kernel refuses: the log's thread then does all writes.
  storage::WriteRing* get() const { return ring_.get(); }

 private:
  void Await() {
    readable_.async_wait(asio::posix::descriptor_base::wait_read,
                         [this](const asio::error_code& error) {
                           if (error == asio::error::operation_aborted) return;
                           loop_.Stage("log write");
                           ring_->Finish();
                           Await();
                         });
  }

  AsioLoop& loop_;
  std::unique_ptr<storage::WriteRing> ring_;
  asio::posix::stream_descriptor readable_;
};

}  // namespace keelson::server
