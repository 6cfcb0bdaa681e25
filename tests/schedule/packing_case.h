// How many hosts the scheduler needs for containers that would exactly fill a known number of them.
#pragma once

#include <algorithm>
#include <cmath>
#include <numeric>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/rebalance.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson::testing {

// Hosts that were cut into containers, which were shuffled. A fifth of the hosts have a fast disk,
// and a fourth of the containers from there need one.
struct PackingCase {
  struct Piece {
    int cpus = 0;    // hundredths of a processor, of which a host has two
    int memory = 0;  // 16 MiB, of which a host has 256
    bool fast_disk = false;
  };
  struct Cut {
    int least = 5, most = 15;  // pieces of a host
    double mix = 0.5;          // how much the ratio of processors to memory differs
  };

  PackingCase(size_t count, const Cut& cut, uint64_t seed) : hosts(count) {
    std::mt19937_64 random(seed);
    for (size_t host = 0; host < hosts; ++host) {
      const int count_here = std::uniform_int_distribution<int>(cut.least, cut.most)(random);
      std::lognormal_distribution<double> size(0, 0.9);
      std::lognormal_distribution<double> mix(0, cut.mix);
      std::vector<double> cpus, memory;
      for (int i = 0; i < count_here; ++i) {
        const double one = size(random);
        cpus.push_back(one * mix(random));
        memory.push_back(one * mix(random));
      }
      const std::vector<int> cpu_parts = Parts(200, cpus);
      const std::vector<int> memory_parts = Parts(256, memory);
      for (size_t i = 0; i < cpus.size(); ++i) {
        pieces.push_back({cpu_parts[i], memory_parts[i], HasFastDisk(host) && random() % 4 == 0});
      }
    }
    std::shuffle(pieces.begin(), pieces.end(), random);
  }

  // Containers of any size up to half a host. Their sum fills `hosts`; more may be necessary.
  static PackingCase OfAnySize(size_t count, uint64_t seed) {
    PackingCase packing;
    std::mt19937_64 random(seed);
    std::uniform_int_distribution<int> cpus(10, 100), memory(10, 128);
    int all_cpus = 0, all_memory = 0;
    for (size_t i = 0; i < count; ++i) {
      packing.pieces.push_back({cpus(random), memory(random)});
      all_cpus += packing.pieces.back().cpus;
      all_memory += packing.pieces.back().memory;
    }
    const int full = std::max((all_cpus + 199) / 200, (all_memory + 255) / 256);
    packing.hosts = static_cast<size_t>(full);
    return packing;
  }

  // Also those that come in addition.
  bool HasFastDisk(size_t host) const { return host % 5 == 0 || host >= hosts; }

  // Those with the least choice first, then the largest, as when a whole batch is placed.
  PackingCase Sorted() const {
    PackingCase sorted = *this;
    const auto size = [](const Piece& piece) {
      return std::hypot(piece.cpus / 200.0, piece.memory / 256.0) + (piece.fast_disk ? 2 : 0);
    };
    std::stable_sort(sorted.pieces.begin(), sorted.pieces.end(),
                     [&size](const Piece& a, const Piece& b) { return size(a) > size(b); });
    return sorted;
  }

  size_t hosts = 0;
  std::vector<Piece> pieces = {};

 private:
  PackingCase() = default;

  // Cuts `whole` in the proportions of `weights`, into parts of at least 1.
  static std::vector<int> Parts(int whole, const std::vector<double>& weights) {
    double weight = std::accumulate(weights.begin(), weights.end(), 0.0);
    std::vector<int> parts;
    for (const double one : weights) {
      const int others = static_cast<int>(weights.size() - parts.size()) - 1;
      const auto part = static_cast<int>(std::lround(whole * one / weight));
      parts.push_back(std::clamp(part, 1, whole - others));
      whole -= parts.back();
      weight -= one;
    }
    parts.back() += whole;
    return parts;
  }
};

// Places the pieces of a case one after the other, each as an application of its own.
class PackingRun : public ClusterMaker {
 public:
  PackingRun(const PackingCase& packing, size_t hosts) : packing_(packing), placement_(view()) {
    for (size_t host = 0; host < hosts; ++host) {
      const std::string name = absl::StrFormat("h%03d", host);
      Host(name);
      if (packing.HasFastDisk(host)) Settings(name, {.labels = {{"disk", "fast"}}});
    }
  }

  // Whether all found a host. With `moves` others may make room for them: when one has to wait, and
  // now and then.
  bool Place(bool moves) {
    for (const PackingCase::Piece& piece : packing_.pieces) {
      const std::string app = absl::StrCat("app", ++apps_);
      const Spec spec = SpecOf(JsonOf(piece));
      if (moves && apps_ % 20 == 0) MakeMoves();
      std::optional<std::string> host = HostFor(app, spec);
      if (!host && moves) {
        Wait(app, spec);
        MakeMoves();
        host = HostFor(app, spec);
      }
      if (!host) return false;
      Settle(app, spec, *host);
    }
    return true;
  }

  size_t moves() const { return moves_; }

 private:
  using Spec = model::Shared<model::ServiceSpec>;

  static std::string JsonOf(const PackingCase::Piece& piece) {
    return absl::StrFormat(R"({"deploy":{"placement":{"constraints":[%s]},)"
                           R"("resources":{"reservations":{"cpus":%g,"memory":%d}}}})",
                           piece.fast_disk ? R"("node.labels.disk == fast")" : "",
                           piece.cpus / 100.0, int64_t{piece.memory} << 24);
  }

  std::optional<std::string> HostFor(const std::string& app, const Spec& spec) {
    placement_.Refresh();
    return placement_.Choose(model::AppId(app), schedule::ServiceOf("main", spec), {}, {}).host;
  }

  void Wait(const std::string& app, const Spec& spec) {
    Up(app, R"({"main":)" + model::EncodeText(spec) + "}");
    Put(model::RolloutStatusKey(model::AppId(app)),
        model::ToJson(
            model::RolloutStatus{.release = last_release(), .waiting = {{"main", 1, "room"}}}));
  }

  void Settle(const std::string& app, const Spec& spec, const std::string& host) {
    Up(app, R"({"main":)" + model::EncodeText(spec) + "}");
    Put(model::RolloutStatusKey(model::AppId(app)),
        model::ToJson(model::RolloutStatus{.step = model::RolloutStatus::Step::kReady,
                                           .release = last_release()}));
    Start(app, spec, host);
  }

  void Start(const std::string& app, const Spec& spec, const std::string& host) {
    const model::Allocation allocation{
        .slot = {{model::AppId(app), "main"}, 1}, .release = last_release(), .spec = spec};
    const model::TaskId task{host, model::AllocationId(app)};
    Put(model::AllocationKey(task), model::ToJson(allocation));
    Say(task, {.phase = model::Phase::kRunning, .health = model::Health::kReady});
  }

  // One at a time: each has to fit when its turn comes.
  void MakeMoves() {
    for (const schedule::Move& move : schedule::Rebalance(view(), 1000)) {
      ++moves_;
      const model::AppId& app = move.slot.app();
      const model::TaskId from{move.from, model::AllocationId(app.str())};
      const Spec spec = view().tasks().at(from).allocation->spec;
      placement_.Refresh();
      const auto service = schedule::ServiceOf("main", spec);
      EXPECT_EQ(placement_.Explain(app, service).at(move.to), "") << move.reason;
      Start(app.str(), spec, move.to);
      Delete(model::AllocationKey(from));
      Delete(model::TaskStatusKey(from));
    }
  }

  const PackingCase& packing_;
  schedule::Placement placement_;
  int apps_ = 0;
  size_t moves_ = 0;
};

// The smallest cluster in which all of it finds a place.
inline size_t HostsNeeded(const PackingCase& packing, bool moves) {
  size_t hosts = packing.hosts;
  while (!PackingRun(packing, hosts).Place(moves)) ++hosts;
  return hosts;
}

}  // namespace keelson::testing
