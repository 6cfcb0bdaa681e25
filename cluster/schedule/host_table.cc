#include "cluster/schedule/host_table.h"

#include <algorithm>
#include <cmath>
#include <limits>

// What looks at all hosts is compiled a second time, for processors that handle eight numbers at
// once; the result is the same. Sanitizers can't start with such functions.
#if defined(__x86_64__) && defined(__GNUC__) && !defined(__clang__) && \
    !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
#define KEELSON_WIDE __attribute__((target_clones("avx2", "default")))
#define KEELSON_INLINE __attribute__((always_inline)) inline
#else
#define KEELSON_WIDE
#define KEELSON_INLINE
#endif

namespace keelson::schedule {
namespace {

constexpr int64_t kMemoryUnit = 64 << 10;
constexpr double kCpuUnit = 0.001;
constexpr int32_t kMarks = 65'000;  // what a whole point counts
// Sums of what people write must not overflow.
constexpr double kMaxCpus = 1e6;
constexpr int64_t kMaxMemory = int64_t{1} << 46;

int32_t Clamped(int64_t number) {
  constexpr int64_t kMax = std::numeric_limits<int32_t>::max() / 2;
  return static_cast<int32_t>(std::clamp(number, -kMax, kMax));
}

float Share(int64_t used, int64_t all) {
  return all > 0 ? static_cast<float>(used) / static_cast<float>(all) : 1;
}

}  // namespace

Capacity& Capacity::operator+=(const Capacity& other) {
  cpus += other.cpus;
  memory += other.memory;
  return *this;
}

Capacity& Capacity::operator-=(const Capacity& other) {
  cpus -= other.cpus;
  memory -= other.memory;
  return *this;
}

Capacity Capacity::Needed(double cpus, int64_t memory) {
  // 0.1 / 0.001 is a little more than 100.
  constexpr double kRounding = 1e-6;
  const double units = std::clamp(cpus, 0.0, kMaxCpus) / kCpuUnit;
  return {static_cast<int64_t>(std::ceil(units - kRounding)),
          (std::clamp<int64_t>(memory, 0, kMaxMemory) + kMemoryUnit - 1) / kMemoryUnit};
}

Capacity Capacity::There(double cpus, int64_t memory) {
  constexpr double kRounding = 1e-6;
  const double units = std::clamp(cpus, 0.0, kMaxCpus) / kCpuUnit;
  return {static_cast<int64_t>(std::floor(units + kRounding)),
          std::clamp<int64_t>(memory, 0, kMaxMemory) / kMemoryUnit};
}

double EmptyUntil(size_t hosts) {
  constexpr double kMax = 0.5;
  constexpr double kHostsWorth = 2;
  return std::min(kMax, kHostsWorth / static_cast<double>(hosts));
}

HostTable::Total& HostTable::Total::operator+=(const Total& other) {
  used += other.used;
  capacity += other.capacity;
  return *this;
}

HostTable::Total& HostTable::Total::operator-=(const Total& other) {
  used -= other.used;
  capacity -= other.capacity;
  return *this;
}

HostTable::HostTable(size_t hosts) : uses_(hosts) {
  const size_t rows = (hosts + kBlock - 1) / kBlock * kBlock;
  free_cpus_.resize(rows, std::numeric_limits<int32_t>::min() / 2);
  free_memory_.resize(rows);
  part_of_cpus_.resize(rows);
  part_of_memory_.resize(rows);
  calm_.resize(rows);
  for (size_t host = 0; host < hosts; ++host) Refresh(host);
}

void HostTable::Refresh(size_t host) {
  const HostUse& use = uses_[host];
  free_cpus_[host] = Clamped(use.capacity.cpus - use.reserved.cpus);
  free_memory_[host] = Clamped(use.capacity.memory - use.expected.memory);
  part_of_cpus_[host] = Share(1, use.capacity.cpus);
  part_of_memory_[host] = Share(1, use.capacity.memory);
  constexpr float kCrowd = 8;  // containers
  // What was measured changes all the time, and a plan has to come true.
  constexpr float kSteps = 16;
  const float used = std::max(Share(use.expected.cpus, use.capacity.cpus),
                              Share(use.expected.memory, use.capacity.memory));
  const float busy = std::floor(used * kSteps) / kSteps;
  const float calm =
      1 / (1 + static_cast<float>(use.containers) / kCrowd) + 1 - std::clamp<float>(busy, 0, 1);
  calm_[host] = static_cast<int32_t>(calm * kMarks);
}

Capacity HostTable::FreeOn(size_t host) const {
  const HostUse& use = uses_[host];
  Capacity free = use.capacity;
  free -= {use.reserved.cpus, use.expected.memory};
  return free;
}

bool HostTable::HasCapacity(size_t host, const Capacity& need) const {
  return free_cpus_[host] >= need.cpus && (need.memory == 0 || free_memory_[host] >= need.memory);
}

struct HostTable::Query {
  int32_t cpus = 0, memory = 0;
  int32_t min_memory = 0;
  float even_until = 0;
  float cpu_weight = 1, memory_weight = 1;
};

HostTable::Query HostTable::QueryOf(const Capacity& need) const {
  Query query{.cpus = Clamped(need.cpus), .memory = Clamped(need.memory)};
  query.min_memory = need.memory > 0 ? query.memory : std::numeric_limits<int32_t>::min();
  if (need == Capacity()) {
    query.even_until = std::numeric_limits<float>::infinity();
  } else {
    query.even_until = static_cast<float>(EmptyUntil(uses_.size()));
  }
  // In a cluster that is short of memory processors are left over anyway.
  Total total = total_;
  total.used += need;
  const float cpus = Share(total.used.cpus, total.capacity.cpus);
  const float memory = Share(total.used.memory, total.capacity.memory);
  if (const float more = std::max(cpus, memory); more > 0) {
    query.cpu_weight = memory / more;
    query.memory_weight = cpus / more;
  }
  return query;
}

// Without branches, so that the compiler makes the loops handle several hosts at a time.
KEELSON_INLINE HostTable::Marks HostTable::Rate(size_t first, const Query& query,
                                                const Penalties& penalties) const {
  constexpr float kFull = 0.2F;
  const int32_t* const free_cpus = free_cpus_.data() + first;
  const int32_t* const free_memory = free_memory_.data() + first;
  const int32_t* const calm = calm_.data() + first;
  const int32_t* const penalty = penalties.data() + first;
  Marks marks;
  if (query.even_until >= 1) {
    for (size_t i = 0; i < kBlock; ++i) {
      marks[i] = 2 * kMarks + calm[i] - (penalty[i] | (free_cpus[i] < 0 ? kNever : 0));
    }
    return marks;
  }
  const float* const part_of_cpus = part_of_cpus_.data() + first;
  const float* const part_of_memory = part_of_memory_.data() + first;
  const Query q = query;
  for (size_t i = 0; i < kBlock; ++i) {
    const float cpus = 1 - static_cast<float>(free_cpus[i] - q.cpus) * part_of_cpus[i];
    const float memory = 1 - static_cast<float>(free_memory[i] - q.memory) * part_of_memory[i];
    const float fuller = cpus > memory ? cpus : memory;
    const float stranded = std::abs(cpus * q.cpu_weight - memory * q.memory_weight);
    const auto fitting = static_cast<int32_t>((1 + kFull * fuller - stranded) * kMarks);
    const int32_t packed = fitting > 0 ? fitting : 0;
    const int32_t even = -static_cast<int32_t>(fuller <= q.even_until);  // all bits, or none
    const int32_t no_cpus = -static_cast<int32_t>(free_cpus[i] < q.cpus);
    const int32_t no_memory = -static_cast<int32_t>(free_memory[i] < q.min_memory);
    marks[i] = ((even & (2 * kMarks + calm[i])) | (~even & packed)) -
               (penalty[i] | ((no_cpus | no_memory) & kNever));
  }
  return marks;
}

KEELSON_WIDE HostTable::Best HostTable::Find(const Capacity& need,
                                             const Penalties& penalties) const {
  constexpr int32_t kWorst = -kLast - (kMaxReplicas + 1) * kReplica;
  constexpr int32_t kSpread = 2 * kMarks;
  const Query query = QueryOf(need);
  Best best;
  int32_t best_mark = std::numeric_limits<int32_t>::min();
  for (size_t first = 0; first < penalties.size(); first += kBlock) {
    const Marks marks = Rate(first, query, penalties);
    int32_t highest = marks[0];
    int32_t fit = 0;
    for (const int32_t mark : marks) {
      highest = mark > highest ? mark : highest;
      fit += mark >= kWorst ? 1 : 0;
    }
    best.fit += static_cast<size_t>(fit);
    if (highest < kWorst || highest <= best_mark) continue;
    best_mark = highest;
    best.host =
        first + static_cast<size_t>(std::find(marks.begin(), marks.end(), highest) - marks.begin());
  }
  if (best.host != Best::kNone) best.spread = best_mark + penalties[best.host] >= kSpread;
  return best;
}

}  // namespace keelson::schedule
