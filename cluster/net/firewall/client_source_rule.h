// The one rule of the firewall that nft cannot add.
//
// The rule translates a flow's source to the address in its IP option (ports/client_address.h). nft
// refuses `snat to @nh,192,32` from version 1.1 on, because raw bytes are not of the type of an
// address. The kernel has no types, so the rule is sent over netlink.
//
// Users save `nft list ruleset` as their firewall, so the listing must not have that text either.
// The rule therefore puts a substitute address into the register first, and overwrites it with a
// load that begins in the register before. nft lists the substitute, and a saved copy uses it until
// the network process has replaced the table.
#pragma once

#include "absl/status/status.h"

namespace keelson::net {

// Puts the rule before those of the chain `client_source` in the table `ip keelson`, in one
// transaction.
absl::Status AddClientSourceRule();

}  // namespace keelson::net
