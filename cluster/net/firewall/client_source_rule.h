// The one rule of the firewall that nft cannot add.
//
// The rule translates a flow's source to the address in its IP option (ports/client_address.h). nft
// lists it as `snat to @nh,192,32`, but refuses that text from version 1.1 on, because raw bytes
// are not of the type of an address. The kernel has no types, so the rule is sent over netlink.
#pragma once

#include "absl/status/status.h"

namespace keelson::net {

// Puts the rule before those of the chain `client_source` in the table `ip keelson`, in one
// transaction.
absl::Status AddClientSourceRule();

}  // namespace keelson::net
