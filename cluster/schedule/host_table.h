// What each host has left, in columns: the search for the best host for a container looks at all of
// them, and has to be quick.
//
// Which host is best:
//   1. one with as few containers of the same service as possible (`penalties`, below);
//   2. for a container that reserves room, a host that stays nearly empty: there, the least busy
//      one. How empty is a matter of the number of hosts: room that is spread thin is lost for
//      large containers, and must not be more than two hosts' worth of it;
//   3. else the host whose rest is of most use: processors and memory should run out together, a
//      full host is better than two half full ones, and one with a label that others ask for is
//      left to them;
//   4. for a container that reserves nothing, the least busy host.
// Of equals it is the first by name.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace keelson::schedule {

// In whole numbers, so that a sum is the same in whatever order it came about.
struct Capacity {
  int64_t cpus = 0;    // thousandths of a processor
  int64_t memory = 0;  // 64 KiB
  Capacity& operator+=(const Capacity& other);
  Capacity& operator-=(const Capacity& other);
  friend bool operator==(const Capacity&, const Capacity&) = default;

  // What is needed is rounded up, what is there down.
  static Capacity Needed(double cpus, int64_t memory);
  static Capacity There(double cpus, int64_t memory);
};

// The sums of one host.
struct HostUse {
  Capacity capacity = {};
  Capacity reserved = {};
  Capacity expected = {};  // reserved or measured
  int64_t containers = 0;
};

// Up to which part a host counts as nearly empty, if there are so many.
double EmptyUntil(size_t hosts);

class HostTable {
 public:
  // What speaks against each host: the sum of any of these.
  using Penalties = std::vector<int32_t>;
  static constexpr int32_t kScarce = 1 << 14;   // others need what it has, and few hosts have
  static constexpr int32_t kReplica = 1 << 19;  // for each container of the service that is there
  static constexpr int32_t kMaxReplicas = 500;
  static constexpr int32_t kLast = 1 << 29;  // only if there is no other
  static constexpr int32_t kNever = 1 << 30;

  struct Best {
    static constexpr size_t kNone = ~size_t{0};
    size_t host = kNone;
    size_t fit = 0;       // how many hosts could have it
    bool spread = false;  // it was chosen as the least busy, not for what stays free
  };

  explicit HostTable(size_t hosts);

  size_t size() const { return uses_.size(); }
  const HostUse& use(size_t host) const { return uses_[host]; }
  // Calls `change` with the sums of `host`, and brings the columns up to date.
  template <typename Change>
  void Update(size_t host, Change change) {
    total_ -= TotalOf(host);
    change(uses_[host]);
    total_ += TotalOf(host);
    Refresh(host);
  }

  // A table of penalties in which all hosts are open: as long as the columns.
  Penalties Open() const { return Penalties(free_cpus_.size(), 0); }

  // What is neither reserved nor, of memory, expected to be used.
  Capacity FreeOn(size_t host) const;

  // Whether `host` has room for it. Only who asks for memory is refused for want of it.
  bool HasCapacity(size_t host, const Capacity& need) const;

  Best Find(const Capacity& need, const Penalties& penalties) const;

 private:
  struct Total {
    Capacity used = {};
    Capacity capacity = {};
    Total& operator+=(const Total& other);
    Total& operator-=(const Total& other);
  };
  struct Query;
  static constexpr size_t kBlock = 64;  // hosts that are rated at a time
  using Marks = std::array<int32_t, kBlock>;

  Total TotalOf(size_t host) const { return {uses_[host].expected, uses_[host].capacity}; }
  void Refresh(size_t host);
  Query QueryOf(const Capacity& need) const;
  // How good each host of a block is.
  Marks Rate(size_t first, const Query& query, const Penalties& penalties) const;

  std::vector<HostUse> uses_;
  Total total_;  // of all hosts
  // Longer than there are hosts, by some that have no room.
  std::vector<int32_t> free_cpus_, free_memory_;
  std::vector<int32_t> calm_;                         // high: little runs there
  std::vector<float> part_of_cpus_, part_of_memory_;  // how much of the host one unit is
};

}  // namespace keelson::schedule
