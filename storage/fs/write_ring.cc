#include "storage/fs/write_ring.h"

#include <liburing.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "base/check.h"

namespace keelson::storage {

AlignedBytes::AlignedBytes(std::span<const std::string_view> parts) {
  for (const std::string_view part : parts) size_ += part.size();
  const size_t capacity = (size_ / kAlignment + 1) * kAlignment;
  bytes_.reset(static_cast<char*>(std::aligned_alloc(kAlignment, capacity)));
  KEELSON_CHECK(bytes_ != nullptr, "out of memory");
  char* end = bytes_.get();
  for (const std::string_view part : parts) end = std::copy(part.begin(), part.end(), end);
}

absl::StatusOr<std::unique_ptr<WriteRing>> WriteRing::Open() {
  auto ring = std::make_unique<io_uring>();
  if (const int result = io_uring_queue_init(1, ring.get(), 0); result < 0) {
    return absl::UnavailableError("io_uring: " + std::generic_category().message(-result));
  }
  return std::unique_ptr<WriteRing>(new WriteRing(std::move(ring)));
}

WriteRing::WriteRing(std::unique_ptr<io_uring> ring) : ring_(std::move(ring)) {}

WriteRing::~WriteRing() {
  io_uring_cqe* ended = nullptr;
  while (done_ && io_uring_wait_cqe(ring_.get(), &ended) == -EINTR) {
  }
  io_uring_queue_exit(ring_.get());
}

bool WriteRing::Start(int file, uint64_t offset, std::span<const std::string_view> parts,
                      Done done) {
  if (done_ || refused_) return false;
  bytes_ = AlignedBytes(parts);
  const std::string_view bytes = bytes_.view();
  io_uring_sqe* const request = io_uring_get_sqe(ring_.get());
  KEELSON_CHECK(request != nullptr, "the kernel has taken every earlier request");
  io_uring_prep_write(request, file, bytes.data(), static_cast<unsigned>(bytes.size()), offset);
  // A request that was not taken stays in the ring, and the next submission would carry it out.
  refused_ = io_uring_submit(ring_.get()) != 1;
  if (!refused_) done_ = std::move(done);
  return !refused_;
}

int WriteRing::descriptor() const { return ring_->ring_fd; }

void WriteRing::Finish() {
  io_uring_cqe* ended = nullptr;
  if (io_uring_peek_cqe(ring_.get(), &ended) != 0) return;
  const int result = ended->res;
  io_uring_cqe_seen(ring_.get(), ended);
  const Done done = std::exchange(done_, nullptr);
  if (result < 0) return done(-result);
  // The kernel goes on with a short write by itself, so the rest has failed.
  done(static_cast<size_t>(result) == bytes_.view().size() ? 0 : EIO);
}

}  // namespace keelson::storage
