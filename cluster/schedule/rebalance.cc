#include "cluster/schedule/rebalance.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/schedule/board.h"
#include "cluster/schedule/defragment.h"
#include "cluster/schedule/movable.h"
#include "cluster/schedule/placement.h"

namespace keelson::schedule {
namespace {

class Rebalancer {
 public:
  Rebalancer(const model::ClusterView& view, size_t max_moves);

  // Each goes on where those before it stopped.
  void FreeCapacity(std::vector<Movable> waiting);
  void MakeUsable();
  void SpreadReplicas();
  void FillEmptyHosts();

  std::vector<Move> TakeMoves() { return std::move(moves_); }

 private:
  struct Chance {  // of a container that has more replicas beside it than it would have elsewhere
    int64_t gain = 0;
    size_t piece = kNowhere, to = kNowhere;
  };

  size_t AddPiece(const Movable& one);
  Chance ChanceOf(size_t kind) const;
  size_t PieceFor(size_t to) const;
  bool StaysNearlyEmpty(size_t host, size_t piece) const;
  void Do(size_t piece, size_t to, const std::string& reason);
  const std::string& NameOf(size_t host) const { return placement_.usage().NameOf(host); }

  const size_t max_moves_;
  Placement placement_;
  std::vector<Movable> containers_;  // one for each piece
  std::map<model::ServiceId, size_t> kinds_;
  std::vector<std::vector<size_t>> of_kind_;  // the pieces of each
  Board board_;
  std::set<size_t> moved_;
  std::vector<Move> moves_;
};

Rebalancer::Rebalancer(const model::ClusterView& view, size_t max_moves)
    : max_moves_(max_moves), placement_(view) {
  const HostTable& table = placement_.usage().table();
  for (size_t host = 0; host < table.size(); ++host) {
    const HostUse& use = table.use(host);
    board_.AddHost(
        {.capacity = use.capacity, .free = table.FreeOn(host), .containers = use.containers});
  }
  for (const Movable& one : MovableOf(view)) AddPiece(one);
}

size_t Rebalancer::AddPiece(const Movable& one) {
  const auto [known, is_new] = kinds_.try_emplace({one.app, one.service.name}, kinds_.size());
  if (is_new) {
    const bool has_ports = !one.service.host_ports.empty();
    Board::Kind kind{.open = placement_.Open(one.app, one.service),
                     .max_per_host = has_ports ? 1 : one.service.max_per_host,
                     .has_ports = has_ports};
    if (const Replicas* const replicas = placement_.usage().ReplicasOf(one.app, one.service.name)) {
      for (const auto& [host, here] : replicas->hosts) kind.here[host] = here.count;
    }
    board_.AddKind(std::move(kind));
    of_kind_.emplace_back();
  }
  const Capacity reserved = Capacity::Needed(one.service.cpus, one.service.memory);
  const Capacity expected = placement_.usage().ExpectedOf(one.app, one.service);
  const size_t host = one.host ? placement_.usage().NumberOf(*one.host) : kNowhere;
  const size_t piece = board_.AddPiece({known->second, {reserved.cpus, expected.memory}, host});
  of_kind_[known->second].push_back(piece);
  containers_.push_back(one);
  return piece;
}

void Rebalancer::Do(size_t piece, size_t to, const std::string& reason) {
  const Movable& one = containers_[piece];
  moves_.push_back({{{one.app, one.service.name}, one.slot},
                    NameOf(board_.pieces()[piece].host),
                    NameOf(to),
                    reason});
  moved_.insert(piece);
  board_.Take(piece);
  board_.Put(piece, to);
}

void Rebalancer::FreeCapacity(std::vector<Movable> waiting) {
  constexpr size_t kMaxTried = 20;  // each costs a search
  std::stable_sort(waiting.begin(), waiting.end(), [](const Movable& a, const Movable& b) {
    return a.service.memory != b.service.memory ? a.service.memory > b.service.memory
                                                : a.service.cpus > b.service.cpus;
  });
  size_t tried = 0;
  for (const Movable& one : waiting) {
    const size_t piece = AddPiece(one);
    const int64_t any = board_.CrowdOf(piece);
    if (board_.BestFor(piece, any) == kNowhere && tried++ < kMaxTried) {
      const auto steps = FreeCapacityFor(piece, board_);
      if (moves_.size() + steps.size() > max_moves_) continue;
      const std::string reason =
          absl::StrCat("frees capacity for ", one.app.str(), "/", one.service.name);
      for (const Board::Step& step : steps) Do(step.piece, step.to, reason);
    }
    // What fits is as good as there.
    if (const size_t host = board_.BestFor(piece, any); host != kNowhere) {
      board_.Reserve(piece, host);
    }
  }
}

// Does so only in a nearly full cluster. When it is full it is too late: containers can change
// places only as long as there is some room.
void Rebalancer::MakeUsable() {
  constexpr int kMax = 40;
  constexpr double kNearlyFull = 0.9;
  if (board_.Use() < kNearlyFull) return;
  for (int i = 0; i < kMax; ++i) {
    Board board = board_;
    const auto steps = Exchange(&board);
    if (steps.empty() || moves_.size() + steps.size() > max_moves_) return;
    for (const Board::Step& step : steps) {
      Do(step.piece, step.to, "leaves CPUs and memory free on the same host");
    }
  }
}

Rebalancer::Chance Rebalancer::ChanceOf(size_t kind) const {
  Chance best;
  std::set<size_t> seen;
  for (const size_t piece : of_kind_[kind]) {
    const size_t from = board_.pieces()[piece].host;
    if (from == kNowhere || moved_.contains(piece) || board_.CrowdOf(piece) == 0) continue;
    if (!seen.insert(from).second) continue;
    for (size_t to = 0; to < board_.hosts().size(); ++to) {
      // A difference of one would only change sides.
      const int64_t crowd = board_.CrowdOf(piece) - 1;
      if (!board_.HasCapacity(piece, to) || !board_.MayBe(piece, to, crowd)) continue;
      const auto here = board_.kinds()[kind].here.find(to);
      const int64_t others = here != board_.kinds()[kind].here.end() ? here->second : 0;
      const int64_t gain = board_.CrowdOf(piece) + 1 - others;
      const bool better =
          gain > best.gain ||
          (gain == best.gain && board_.hosts()[to].containers < board_.hosts()[best.to].containers);
      if (better) best = {gain, piece, to};
    }
  }
  return best;
}

void Rebalancer::SpreadReplicas() {
  std::vector<Chance> chances(of_kind_.size());
  for (size_t kind = 0; kind < chances.size(); ++kind) chances[kind] = ChanceOf(kind);
  while (moves_.size() < max_moves_ && !chances.empty()) {
    const auto best =
        std::max_element(chances.begin(), chances.end(),
                         [](const Chance& a, const Chance& b) { return a.gain < b.gain; });
    if (best->gain == 0) return;
    const auto kind = static_cast<size_t>(best - chances.begin());
    // Others may have taken the room since.
    const Chance now = ChanceOf(kind);
    if (now.gain == best->gain) {
      const std::string& from = NameOf(board_.pieces()[now.piece].host);
      const int64_t there = board_.CrowdOf(now.piece) + 1;
      Do(now.piece, now.to,
         absl::StrCat(from, " has ", there, " of the service, ", NameOf(now.to), " has ",
                      there - now.gain));
    }
    *best = ChanceOf(kind);
  }
}

// Empty hosts are kept for large containers. A container with a reservation moves there only if a
// new one would be placed there, too.
bool Rebalancer::StaysNearlyEmpty(size_t host, size_t piece) const {
  const Service& service = containers_[piece].service;
  if (service.cpus == 0 && service.memory == 0) return true;
  Capacity free = board_.hosts()[host].free;
  free -= board_.pieces()[piece].size;
  const Board::Level level = board_.LevelOf(host, free);
  return std::max(level.cpus, level.memory) <= EmptyUntil(board_.hosts().size());
}

// A container of the fullest host that has one for `to`.
size_t Rebalancer::PieceFor(size_t to) const {
  std::vector<size_t> hosts(board_.hosts().size());
  std::iota(hosts.begin(), hosts.end(), 0);
  std::stable_sort(hosts.begin(), hosts.end(), [this](size_t a, size_t b) {
    return board_.hosts()[a].containers > board_.hosts()[b].containers;
  });
  for (const size_t from : hosts) {
    if (board_.hosts()[from].containers < board_.hosts()[to].containers + 2) break;
    for (const size_t piece : board_.hosts()[from].pieces) {
      if (!moved_.contains(piece) && board_.HasCapacity(piece, to) &&
          board_.MayBe(piece, to, board_.CrowdOf(piece)) && StaysNearlyEmpty(to, piece)) {
        return piece;
      }
    }
  }
  return kNowhere;
}

void Rebalancer::FillEmptyHosts() {
  int64_t all = 0;
  for (const Board::Host& host : board_.hosts()) all += host.containers;
  const int64_t share = all / std::max<int64_t>(1, static_cast<int64_t>(board_.hosts().size()));
  for (size_t host = 0; host < board_.hosts().size(); ++host) {
    // Smaller differences are not worth a restart.
    if (board_.hosts()[host].containers * 2 >= share) continue;
    while (moves_.size() < max_moves_ && board_.hosts()[host].containers < share) {
      const size_t piece = PieceFor(host);
      if (piece == kNowhere) break;
      const Board::Host& from = board_.hosts()[board_.pieces()[piece].host];
      Do(piece, host,
         absl::StrCat(NameOf(host), " has ", board_.hosts()[host].containers,
                      " containers, the other host ", from.containers));
    }
  }
}

}  // namespace

std::vector<Move> Rebalance(const model::ClusterView& view, size_t max_moves) {
  if (view.hosts().empty()) return {};
  Rebalancer rebalancer(view, max_moves);
  rebalancer.FreeCapacity(WaitingOf(view));
  rebalancer.MakeUsable();
  rebalancer.SpreadReplicas();
  rebalancer.FillEmptyHosts();
  return rebalancer.TakeMoves();
}

}  // namespace keelson::schedule
