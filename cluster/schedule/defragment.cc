#include "cluster/schedule/defragment.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <optional>

#include "cluster/schedule/smallest_set.h"

namespace keelson::schedule {
namespace {

// How hard a piece is to place.
double SizeOf(const Board& board, size_t piece) {
  const Capacity& size = board.pieces()[piece].size;
  const Capacity& whole = board.hosts()[0].capacity;
  const double cpus = static_cast<double>(size.cpus) / static_cast<double>(whole.cpus + 1);
  const double memory = static_cast<double>(size.memory) / static_cast<double>(whole.memory + 1);
  return std::max(cpus, memory) + std::min(cpus, memory) / 4;
}

// Puts one piece after the other on a host, the largest first. Where there is no room smaller
// pieces are pushed out, which are placed next.
class Pusher {
 public:
  explicit Pusher(Board board) : board_(std::move(board)) {}

  // False if it came to no end.
  bool Place(size_t first) {
    constexpr int kMaxPushes = 20;
    crowd_[first] = board_.CrowdOf(first);
    std::vector<size_t> waiting = {first};
    for (int pushes = 0; !waiting.empty();) {
      const auto largest = std::max_element(
          waiting.begin(), waiting.end(),
          [this](size_t a, size_t b) { return SizeOf(board_, a) < SizeOf(board_, b); });
      const size_t piece = *largest;
      waiting.erase(largest);
      size_t host = board_.BestFor(piece, crowd_[piece]);
      if (host == kNowhere) {
        if (++pushes > kMaxPushes) return false;
        host = Push(piece, &waiting);
        if (host == kNowhere) return false;
      }
      board_.Put(piece, host);
    }
    return true;
  }

  const Board& board() const { return board_; }

 private:
  // Makes room for `piece` on the host where the least has to go; returns that host.
  size_t Push(size_t piece, std::vector<size_t>* waiting) {
    ++pushed_[piece];
    size_t best = kNowhere;
    double least = 0;
    std::vector<size_t> leaving;
    for (size_t host = 0; host < board_.hosts().size(); ++host) {
      if (!board_.MayBe(piece, host, crowd_[piece])) continue;
      const Board::Host& there = board_.hosts()[host];
      Capacity lacking = board_.pieces()[piece].size;
      lacking -= there.free;
      std::vector<Leaver> leavers;
      for (const size_t other : there.pieces) {
        // What has pushed others out before is dearer, or two pieces would take turns for ever.
        const auto pushed = pushed_.find(other);
        const double cost =
            SizeOf(board_, other) * (pushed != pushed_.end() ? 1 + pushed->second : 1);
        leavers.push_back({board_.pieces()[other].size, cost});
      }
      const LeaverSet set = SmallestSet(lacking, there.capacity, leavers);
      if (set.chosen.empty() || (best != kNowhere && set.cost >= least)) continue;
      best = host;
      least = set.cost;
      leaving.clear();
      for (const size_t index : set.chosen) leaving.push_back(there.pieces[index]);
    }
    for (const size_t other : leaving) {
      crowd_.try_emplace(other, board_.CrowdOf(other));
      board_.Take(other);
      waiting->push_back(other);
    }
    return best;
  }

  Board board_;
  std::map<size_t, int> pushed_;     // how often each piece pushed others out
  std::map<size_t, int64_t> crowd_;  // how many replicas its first host had
};

// Two pieces that change places; one of them may be none.
struct Swap {
  double gain = 0;  // for each step that it takes
  size_t one = kNowhere, other = kNowhere;
  size_t host_of_one = 0, host_of_other = 0;
};

// The skews of two hosts after `out` went from the first to the second and `in` came back, as one
// figure; none if that can't be.
std::optional<double> SkewAfter(const Board& board, const Swap& change) {
  Capacity first = board.hosts()[change.host_of_one].free;
  Capacity second = board.hosts()[change.host_of_other].free;
  if (change.one != kNowhere) {
    first += board.pieces()[change.one].size;
    second -= board.pieces()[change.one].size;
  }
  if (change.other != kNowhere) {
    first -= board.pieces()[change.other].size;
    second += board.pieces()[change.other].size;
  }
  if (std::min({first.cpus, first.memory, second.cpus, second.memory}) < 0) return std::nullopt;
  return std::hypot(board.Skew(board.LevelOf(change.host_of_one, first)),
                    board.Skew(board.LevelOf(change.host_of_other, second)));
}

// How the pieces change places one after the other: directly, or by way of a third host.
std::vector<Board::Step> StepsOf(const Board& board, const Swap& change) {
  const Board::Step there{change.one, change.host_of_one, change.host_of_other};
  const Board::Step back{change.other, change.host_of_other, change.host_of_one};
  if (change.one == kNowhere) return {back};
  if (change.other == kNowhere) return {there};
  if (board.HasCapacity(change.one, change.host_of_other)) return {there, back};
  if (board.HasCapacity(change.other, change.host_of_one)) return {back, there};
  if (const size_t aside = board.BestFor(change.one, board.CrowdOf(change.one));
      aside != kNowhere) {
    return {
        {change.one, change.host_of_one, aside}, back, {change.one, aside, change.host_of_other}};
  }
  if (const size_t aside = board.BestFor(change.other, board.CrowdOf(change.other));
      aside != kNowhere) {
    return {{change.other, change.host_of_other, aside},
            there,
            {change.other, aside, change.host_of_one}};
  }
  return {};
}

void TryHosts(const Board& board, size_t first, size_t second, Swap* best) {
  const double now =
      std::hypot(board.Skew(board.LevelOf(first)), board.Skew(board.LevelOf(second)));
  std::vector<size_t> ones = board.hosts()[first].pieces;
  std::vector<size_t> others = board.hosts()[second].pieces;
  ones.push_back(kNowhere);
  others.push_back(kNowhere);
  for (const size_t one : ones) {
    if (one != kNowhere && !board.MayBe(one, second, board.CrowdOf(one))) continue;
    for (const size_t other : others) {
      Swap change{.one = one, .other = other, .host_of_one = first, .host_of_other = second};
      const auto after = SkewAfter(board, change);
      if (!after) continue;
      if (one == other || now - *after <= best->gain) continue;
      if (other != kNowhere && !board.MayBe(other, first, board.CrowdOf(other))) continue;
      const size_t steps = StepsOf(board, change).size();
      change.gain = steps > 0 ? (now - *after) / static_cast<double>(steps) : 0;
      if (change.gain > best->gain) *best = change;
    }
  }
}

// Whether the free room would be enough if it were all on one host.
bool IsThereEnough(size_t piece, const Board& board) {
  Capacity free;
  for (const Board::Host& host : board.hosts()) free += host.free;
  const Capacity& size = board.pieces()[piece].size;
  return free.cpus >= size.cpus && free.memory >= size.memory;
}

}  // namespace

std::vector<Board::Step> Exchange(Board* board) {
  constexpr size_t kEach = 12;  // hosts at either end that are looked at
  constexpr double kLeastGain = 0.002;
  std::vector<std::pair<double, size_t>> skews;
  skews.reserve(board->hosts().size());
  for (size_t host = 0; host < board->hosts().size(); ++host) {
    skews.emplace_back(board->Skew(board->LevelOf(host)), host);
  }
  std::sort(skews.begin(), skews.end());
  Swap best{.gain = kLeastGain};
  for (size_t i = 0; i < std::min(kEach, skews.size()); ++i) {
    for (size_t j = 0; j < std::min(kEach, skews.size()); ++j) {
      const auto& low = skews[i];
      const auto& high = skews[skews.size() - 1 - j];
      if (low.first < 0 && high.first > 0) TryHosts(*board, low.second, high.second, &best);
    }
  }
  if (best.gain <= kLeastGain) return {};
  const std::vector<Board::Step> steps = StepsOf(*board, best);
  for (const Board::Step& step : steps) {
    board->Take(step.piece);
    board->Put(step.piece, step.to);
  }
  return steps;
}

std::vector<Board::Step> FreeCapacityFor(size_t piece, const Board& board) {
  constexpr int kMaxExchanges = 60;
  constexpr int kAtATime = 5;
  if (!IsThereEnough(piece, board)) return {};
  Board exchanged = board;
  std::vector<Board::Step> steps;
  for (int exchanges = 0; exchanges <= kMaxExchanges; exchanges += kAtATime) {
    Pusher pusher(exchanged);
    if (pusher.Place(piece)) {
      // The straight way is shorter, if there is one.
      auto whole = WayBetween(board, pusher.board());
      if (!whole.empty()) return whole;
      const auto rest = WayBetween(exchanged, pusher.board());
      steps.insert(steps.end(), rest.begin(), rest.end());
      if (!rest.empty()) return steps;
    }
    const size_t before = steps.size();
    for (int i = 0; i < kAtATime; ++i) {
      const auto more = Exchange(&exchanged);
      steps.insert(steps.end(), more.begin(), more.end());
    }
    if (steps.size() == before) break;
  }
  return {};
}

}  // namespace keelson::schedule
