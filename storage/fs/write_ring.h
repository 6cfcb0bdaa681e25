// One write at a time that the kernel carries out while its caller goes on (io_uring). One thread.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <memory>
#include <span>
#include <string_view>

#include "absl/status/statusor.h"

struct io_uring;

namespace keelson::storage {

// A copy of some bytes at an address that direct I/O accepts.
class AlignedBytes {
 public:
  static constexpr size_t kAlignment = 4096;

  explicit AlignedBytes(std::span<const std::string_view> parts = {});
  std::string_view view() const { return {bytes_.get(), size_}; }

 private:
  size_t size_ = 0;
  std::unique_ptr<char, void (*)(void*)> bytes_{nullptr, std::free};
};

class WriteRing {
 public:
  // Gets 0 once all is written, else an errno.
  using Done = std::function<void(int error)>;

  // Unavailable if the kernel has no io_uring, or forbids it, as in most containers.
  static absl::StatusOr<std::unique_ptr<WriteRing>> Open();
  // Waits for the write in flight; its `done` is dropped.
  ~WriteRing();

  // False if nothing was started: a write is in flight, or the kernel takes none any more.
  bool Start(int file, uint64_t offset, std::span<const std::string_view> parts, Done done);

  // Becomes readable when the write has ended. Finish then calls its `done`.
  int descriptor() const;
  void Finish();

 private:
  explicit WriteRing(std::unique_ptr<io_uring> ring);

  const std::unique_ptr<io_uring> ring_;
  AlignedBytes bytes_;
  Done done_;  // null unless a write is in flight
  bool refused_ = false;
};

}  // namespace keelson::storage
