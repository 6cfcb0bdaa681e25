// How well containers fill hosts: bench/place/packing.cc has the figures over many cases.
#include "gtest/gtest.h"
#include "tests/schedule/packing_case.h"

namespace keelson {
namespace {

using keelson::testing::HostsNeeded;
using keelson::testing::PackingCase;

struct Needed {
  size_t optimum = 0, online = 0, batch = 0;
};

Needed ForSomeCases() {
  Needed needed;
  for (const uint64_t seed : {1, 2, 3, 4, 5, 6}) {
    const PackingCase packing(20, {.mix = seed % 2 == 0 ? 0.4 : 0.8}, seed);
    needed.optimum += packing.hosts;
    needed.online += HostsNeeded(packing, false);
    needed.batch += HostsNeeded(packing.Sorted(), false);
  }
  return needed;
}

TEST(PackingTest, ContainersFillHostsWellAlthoughNobodyKnowsWhatComesNext) {
  const Needed needed = ForSomeCases();
  EXPECT_LE(needed.online * 10, needed.optimum * 11);
  EXPECT_LE(needed.batch * 20, needed.optimum * 21);
}

TEST(PackingTest, WithMovesOneHostMoreThanNecessaryIsEnough) {
  const PackingCase packing(15, {.mix = 0.8}, 7);
  testing::PackingRun run(packing, packing.hosts + 1);
  EXPECT_TRUE(run.Place(true));
  EXPECT_GT(run.moves(), 0u);
}

}  // namespace
}  // namespace keelson
