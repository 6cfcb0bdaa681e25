// Makes a scenario with simulated hosts run the same way each time.
#pragma once

#include <cstdint>
#include <memory>

#include "client/keelson/internal/random_id.h"
#include "tests/sim/world.h"

namespace keelson::sim {

// Seeds the ids of all clients that are created afterwards. Returns the simulation's seed.
inline uint64_t SeedClients() {
  constexpr uint64_t kSeed = 1;
  client::internal::UseRandomSource(
      [dice = std::make_shared<Dice>(~kSeed)] { return dice->Next(); });
  return kSeed;
}

}  // namespace keelson::sim
