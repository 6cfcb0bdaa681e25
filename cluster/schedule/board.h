// Containers on hosts as pieces on a board: to try moves out before anybody is asked to make them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/schedule/host_table.h"

namespace keelson::schedule {

inline constexpr size_t kNowhere = ~size_t{0};  // instead of a host

class Board {
 public:
  // Containers that are alike: those of one service.
  struct Kind {
    std::vector<bool> open = {};          // hosts that may have one, if there is room
    std::map<size_t, int64_t> here = {};  // how many each host has
    int64_t max_per_host = 0;             // 0: any number
    bool has_ports = false;               // of the host itself
  };
  struct Piece {
    size_t kind = 0;
    Capacity size = {};
    size_t host = kNowhere;
  };
  struct Host {
    Capacity capacity = {};
    Capacity free = {};
    int64_t containers = 0;
    std::vector<size_t> pieces = {};  // those that may move
  };
  struct Step {
    size_t piece = 0;
    size_t from = 0, to = 0;
  };

  size_t AddHost(Host host);
  size_t AddKind(Kind kind);
  // A piece with a host is there already: the host's sums have it.
  size_t AddPiece(Piece piece);

  const std::vector<Host>& hosts() const { return hosts_; }
  const std::vector<Kind>& kinds() const { return kinds_; }
  const std::vector<Piece>& pieces() const { return pieces_; }

  void Take(size_t piece);
  void Put(size_t piece, size_t host);
  // Keeps room for a piece that has no host: it does not move any more.
  void Reserve(size_t piece, size_t host);

  // Whether `host` may have the piece, if there is room. Replicas of a service don't crowd where
  // they move: `crowd` is how many others the host may have at most.
  bool MayBe(size_t piece, size_t host, int64_t crowd) const;
  bool HasCapacity(size_t piece, size_t host) const;
  // Where it wastes the least, by the rule of host_table.h; kNowhere if it fits on no host.
  size_t BestFor(size_t piece, int64_t crowd) const;
  // How many others of its kind its host has; any number if it has no host.
  int64_t CrowdOf(size_t piece) const;

  // How full all hosts are together: of processors or memory, whichever is scarcer.
  double Use() const;

  // What is used of a host that has `free` left, as parts of the whole.
  struct Level {
    double cpus = 0, memory = 0;
  };
  Level LevelOf(size_t host, const Capacity& free) const;
  Level LevelOf(size_t host) const { return LevelOf(host, hosts_[host].free); }
  // Positive: processors run out before memory does, compared with the whole cluster.
  double Skew(const Level& level) const {
    return level.cpus * cpu_weight_ - level.memory * memory_weight_;
  }

 private:
  std::vector<Host> hosts_;
  std::vector<Kind> kinds_;
  std::vector<Piece> pieces_;
  void Weigh();

  Capacity used_, capacity_;  // of all hosts
  double cpu_weight_ = 1, memory_weight_ = 1;
};

// The steps that lead from `before` to `after`, each of which is possible when those before it are
// done. A piece may have to wait on a third host. Empty if there is no such way.
std::vector<Board::Step> WayBetween(Board before, const Board& after);

}  // namespace keelson::schedule
