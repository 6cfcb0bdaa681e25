// How much of its clients' writes a member takes in before it slows them down, and refuses them.
//
//   clients --> waiting --MaySend--> log --> apply --MayApply--> write buffer --flush--> files
//      MayWait            <-------- sent -------->           <------ unflushed ------->
//
// Every member does this for its own clients and its own store. Between members the core does it:
// see "No log grows" in raft/README.md.
#pragma once

#include <cstddef>
#include <cstdint>

namespace keelson::server {

// Bytes of some writes, and of the large ones among them.
struct WriteBytes {
  size_t all = 0;
  size_t large = 0;
};

// All in bytes. Large writes are held back first, then all; only if too many wait are new ones
// refused.
struct WriteLimits {
  // Fits them to NodeOptions::append_window_bytes, which covers the way to the peers and their
  // disks, and to flush_after_bytes. The values below are those of the defaults.
  static WriteLimits For(size_t window, uint64_t flush_after) {
    WriteLimits limits;
    limits.large = window / 256;
    limits.large_sent = window / 4;
    limits.all_sent = 2 * window;
    limits.large_unflushed = 4 * flush_after;
    limits.all_unflushed = 8 * flush_after;
    limits.waiting = 32 * window;
    return limits;
  }

  size_t large = 32 << 10;  // a write above this is a large one

  // Of writes on their way through the log: appended, or forwarded to the leader, and not answered.
  size_t large_sent = 2 << 20;
  size_t all_sent = 16 << 20;

  // Of the store's writes that only memory holds, while a flush runs. Above the first large writes
  // wait; above the second nothing is applied until the flush has ended.
  uint64_t large_unflushed = 128 << 20;
  uint64_t all_unflushed = 256 << 20;

  // Of all writes that clients of this member wait for; more are refused.
  size_t waiting = 256 << 20;

  bool IsLarge(size_t bytes) const { return bytes > large; }

  // Whether one more write of `bytes` may be sent beside `sent`.
  bool MaySend(size_t bytes, const WriteBytes& sent) const {
    return sent.all < all_sent && (!IsLarge(bytes) || sent.large < large_sent);
  }
  bool StoreIsSlow(uint64_t unflushed) const { return unflushed >= large_unflushed; }
  bool MayApply(uint64_t unflushed) const { return unflushed < all_unflushed; }

  // Whether one more write of `bytes` may wait beside `others`. Large ones leave a quarter of the
  // room to small ones.
  bool MayWait(size_t bytes, size_t others) const {
    const size_t room = IsLarge(bytes) ? waiting / 4 * 3 : waiting;
    return others == 0 || others + bytes <= room;
  }
};

}  // namespace keelson::server
