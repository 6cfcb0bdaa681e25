#include "cluster/schedule/board.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

namespace keelson::schedule {
namespace {

constexpr int64_t kAnyCrowd = std::numeric_limits<int64_t>::max();

double Part(int64_t some, int64_t all) {
  return all > 0 ? static_cast<double>(some) / static_cast<double>(all) : 1;
}

}  // namespace

size_t Board::AddHost(Host host) {
  capacity_ += host.capacity;
  used_ += host.capacity;
  used_ -= host.free;
  Weigh();
  hosts_.push_back(std::move(host));
  return hosts_.size() - 1;
}

size_t Board::AddKind(Kind kind) {
  kinds_.push_back(std::move(kind));
  return kinds_.size() - 1;
}

size_t Board::AddPiece(Piece piece) {
  pieces_.push_back(piece);
  const size_t number = pieces_.size() - 1;
  if (piece.host != kNowhere) {
    hosts_[piece.host].pieces.push_back(number);
  } else {
    used_ += piece.size;
    Weigh();
  }
  return number;
}

void Board::Take(size_t piece) {
  Piece& one = pieces_[piece];
  Host& host = hosts_[one.host];
  host.free += one.size;
  --host.containers;
  host.pieces.erase(std::find(host.pieces.begin(), host.pieces.end(), piece));
  --kinds_[one.kind].here[one.host];
  one.host = kNowhere;
}

void Board::Put(size_t piece, size_t host) {
  Reserve(piece, host);
  pieces_[piece].host = host;
  hosts_[host].pieces.push_back(piece);
}

void Board::Reserve(size_t piece, size_t host) {
  const Piece& one = pieces_[piece];
  hosts_[host].free -= one.size;
  ++hosts_[host].containers;
  ++kinds_[one.kind].here[host];
  if (!kinds_[one.kind].has_ports) return;
  // They may be the same ports.
  for (size_t kind = 0; kind < kinds_.size(); ++kind) {
    if (kind != one.kind && kinds_[kind].has_ports) kinds_[kind].open[host] = false;
  }
}

// In a cluster that is short of memory processors are left over anyway.
void Board::Weigh() {
  const double cpus = Part(used_.cpus, capacity_.cpus);
  const double memory = Part(used_.memory, capacity_.memory);
  if (const double more = std::max(cpus, memory); more > 0) {
    cpu_weight_ = memory / more;
    memory_weight_ = cpus / more;
  }
}

double Board::Use() const {
  return std::max(Part(used_.cpus, capacity_.cpus), Part(used_.memory, capacity_.memory));
}

bool Board::MayBe(size_t piece, size_t host, int64_t crowd) const {
  const Kind& kind = kinds_[pieces_[piece].kind];
  if (!kind.open[host]) return false;
  const auto here = kind.here.find(host);
  const int64_t others = here != kind.here.end() ? here->second : 0;
  return others <= crowd && (kind.max_per_host == 0 || others < kind.max_per_host);
}

bool Board::HasCapacity(size_t piece, size_t host) const {
  const Capacity& size = pieces_[piece].size;
  const Capacity& free = hosts_[host].free;
  return size.cpus <= free.cpus && size.memory <= free.memory;
}

int64_t Board::CrowdOf(size_t piece) const {
  const Piece& one = pieces_[piece];
  return one.host == kNowhere ? kAnyCrowd : kinds_[one.kind].here.at(one.host) - 1;
}

size_t Board::BestFor(size_t piece, int64_t crowd) const {
  constexpr double kFull = 0.2;
  size_t best = kNowhere;
  double least = std::numeric_limits<double>::infinity();
  for (size_t host = 0; host < hosts_.size(); ++host) {
    if (!HasCapacity(piece, host) || !MayBe(piece, host, crowd)) continue;
    Capacity free = hosts_[host].free;
    free -= pieces_[piece].size;
    const Level level = LevelOf(host, free);
    const double waste = std::abs(Skew(level)) - kFull * std::max(level.cpus, level.memory);
    if (waste >= least) continue;
    least = waste;
    best = host;
  }
  return best;
}

Board::Level Board::LevelOf(size_t host, const Capacity& free) const {
  const Capacity& capacity = hosts_[host].capacity;
  return {1 - Part(free.cpus, capacity.cpus), 1 - Part(free.memory, capacity.memory)};
}

namespace {

// One that stands in the way of another, and has room elsewhere.
size_t PieceToSetAside(const Board& board, const Board& after, const std::vector<size_t>& left) {
  for (const size_t blocking : left) {
    const size_t host = board.pieces()[blocking].host;
    Capacity free = board.hosts()[host].free;
    free += board.pieces()[blocking].size;
    const bool helps = std::any_of(left.begin(), left.end(), [&](size_t other) {
      const Capacity& size = board.pieces()[other].size;
      return after.pieces()[other].host == host && size.cpus <= free.cpus &&
             size.memory <= free.memory;
    });
    if (helps && board.BestFor(blocking, board.CrowdOf(blocking)) != kNowhere) return blocking;
  }
  return kNowhere;
}

}  // namespace

std::vector<Board::Step> WayBetween(Board before, const Board& after) {
  std::vector<size_t> left;
  for (size_t piece = 0; piece < before.pieces().size(); ++piece) {
    const size_t from = before.pieces()[piece].host;
    if (from != after.pieces()[piece].host && from != kNowhere) left.push_back(piece);
  }
  std::vector<Board::Step> steps;
  const auto move = [&before, &steps](size_t piece, size_t to) {
    steps.push_back({piece, before.pieces()[piece].host, to});
    before.Take(piece);
    before.Put(piece, to);
  };
  for (size_t detours = left.size(); !left.empty();) {
    const auto next = std::find_if(left.begin(), left.end(), [&](size_t piece) {
      return before.HasCapacity(piece, after.pieces()[piece].host);
    });
    if (next != left.end()) {
      move(*next, after.pieces()[*next].host);
      left.erase(next);
      continue;
    }
    const size_t aside = PieceToSetAside(before, after, left);
    if (aside == kNowhere || detours-- == 0) return {};
    move(aside, before.BestFor(aside, before.CrowdOf(aside)));
  }
  return steps;
}

}  // namespace keelson::schedule
