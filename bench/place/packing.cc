// How many hosts more than necessary the scheduler needs: for containers that come one after the
// other, for whole batches, and if containers may move to make room.
#include <algorithm>
#include <cstdint>
#include <iomanip>
#include <iostream>
#include <string>
#include <string_view>

#include "absl/strings/numbers.h"
#include "tests/schedule/packing_case.h"

namespace keelson::bench {
namespace {

using keelson::testing::HostsNeeded;
using keelson::testing::PackingCase;

struct Totals {
  size_t optimum = 0, online = 0, batch = 0, moved = 0;
  size_t exact = 0, one_more = 0;  // cases, with moves
};

double More(size_t hosts, size_t optimum) {
  return 100.0 * static_cast<double>(hosts - optimum) / static_cast<double>(optimum);
}

void Print(const std::string& name, const Totals& totals) {
  std::cout << std::left << std::setw(24) << name << std::right << std::fixed
            << std::setprecision(1) << std::setw(8) << totals.optimum << std::setw(10)
            << More(totals.online, totals.optimum) << std::setw(10)
            << More(totals.batch, totals.optimum) << std::setw(10)
            << More(totals.moved, totals.optimum) << std::setw(8) << totals.exact << std::setw(10)
            << totals.one_more << std::endl;
}

void Measure(int cases) {
  const struct {
    const char* name;
    PackingCase::Cut cut;
  } kinds[] = {{"3 to 8 a host", {3, 8, 0.4}},      {"5 to 15 a host", {5, 15, 0.4}},
               {"10 to 30 a host", {10, 30, 0.4}},  {"3 to 8, lopsided", {3, 8, 0.8}},
               {"5 to 15, lopsided", {5, 15, 0.8}}, {"10 to 30, lopsided", {10, 30, 0.8}}};
  std::cout << "containers              optimum  online %   batch %   moved %   exact  one more\n";
  Totals all;
  uint64_t seed = 0;
  for (const auto& kind : kinds) {
    Totals totals;
    for (int i = 0; i < cases; ++i) {
      ++seed;
      const PackingCase packing(10 + seed * 37 % 91, kind.cut, seed);
      const size_t moved = HostsNeeded(packing, true);
      for (Totals* const sum : {&totals, &all}) {
        sum->optimum += packing.hosts;
        sum->moved += moved;
        sum->exact += moved == packing.hosts ? 1 : 0;
        sum->one_more += moved == packing.hosts + 1 ? 1 : 0;
      }
      const size_t online = HostsNeeded(packing, false);
      const size_t batch = HostsNeeded(packing.Sorted(), false);
      for (Totals* const sum : {&totals, &all}) {
        sum->online += online;
        sum->batch += batch;
      }
    }
    Print(kind.name, totals);
  }
  Print("all", all);
}

// For bench/place/optimum.py: a line for each case, with the hosts that the scheduler needs.
void PrintAnySize(int cases) {
  for (int i = 1; i <= cases; ++i) {
    const auto seed = static_cast<uint64_t>(i);
    const PackingCase packing = PackingCase::OfAnySize(8 + seed * 5 % 41, seed);
    std::cout << R"({"least":)" << packing.hosts << R"(,"online":)" << HostsNeeded(packing, false)
              << R"(,"batch":)" << HostsNeeded(packing.Sorted(), false) << R"(,"moved":)"
              << HostsNeeded(packing, true) << R"(,"containers":[)";
    for (size_t piece = 0; piece < packing.pieces.size(); ++piece) {
      std::cout << (piece == 0 ? "[" : ",[") << packing.pieces[piece].cpus << ','
                << packing.pieces[piece].memory << ']';
    }
    std::cout << "]}" << std::endl;
  }
}

}  // namespace
}  // namespace keelson::bench

int main(int count, char** words) {
  const bool any_size = count == 3 && std::string_view(words[1]) == "--any-size";
  int cases = 5;
  if (count > (any_size ? 3 : 2) ||
      (count > 1 && (!absl::SimpleAtoi(words[count - 1], &cases) || cases < 1))) {
    std::cerr << "usage: packing_bench [--any-size] [CASES OF EACH KIND]\n";
    return 2;
  }
  any_size ? keelson::bench::PrintAnySize(cases) : keelson::bench::Measure(cases);
}
