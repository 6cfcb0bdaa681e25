// The store's records of the machines that kvctl has set up. Only admins can write them.
#pragma once

#include "client/keelson/client.h"
#include "cluster/setup/fleet.h"

namespace keelson::setup {

enum class InventoryRead { kCurrent, kWithoutQuorum };

// The machines have no connection yet. A cluster that was set up by hand has none.
absl::StatusOr<Fleet> ReadInventory(const client::Client& client,
                                    InventoryRead read = InventoryRead::kCurrent);
absl::Status RecordMachine(const client::Client& client, const Machine& machine);
absl::Status ForgetMachine(const client::Client& client, const Machine& machine);

}  // namespace keelson::setup
