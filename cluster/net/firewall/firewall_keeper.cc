#include "cluster/net/firewall/firewall_keeper.h"

#include <utility>

#include "base/try.h"
#include "cluster/net/commands.h"

namespace keelson::net {

FirewallKeeper::FirewallKeeper(Commands& commands, KernelTables& tables, Interfaces interfaces)
    : commands_(commands), tables_(tables), interfaces_(std::move(interfaces)) {}

absl::StatusOr<FirewallKeeper::Found> FirewallKeeper::Reconcile(
    const NetworkState& state, const std::optional<std::string>& bridge_mac) {
  constexpr int kAttempts = 3;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    KEELSON_TRY_VALUE(found, Write(state, bridge_mac));
    if (applied_) return found;
  }
  return absl::AbortedError(
      "another program keeps changing the nftables tables named keelson; `nft monitor` shows "
      "which");
}

absl::StatusOr<FirewallKeeper::Found> FirewallKeeper::Write(
    const NetworkState& state, const std::optional<std::string>& bridge_mac) {
  const bool intact = IsIntact();
  if (!intact && timeouts_ == FlowTimeouts::kDefault &&
      commands_.Run({"nft", "--check", "-f", "-"}, FlowTimeoutProbe()).ok())
    timeouts_ = FlowTimeouts::kOwn;
  const std::string rules =
      intact ? ChangeBetween(*std::move(applied_), {state, bridge_mac})
             : WholeFirewall(PlanFirewall(state, interfaces_, bridge_mac, timeouts_));
  const Found found = intact ? Found::kIntact : Found::kDamaged;
  applied_.reset();
  if (!rules.empty()) {
    listing_.reset();
    KEELSON_TRY(commands_.Run({"nft", "-f", "-"}, rules).status());
    const bool is_whole = IsWholeFirewall(rules);
    if (is_whole) KEELSON_TRY(tables_.AddClientSourceRule());
    const std::optional<int> transactions = tables_.TakeTransactionCount();
    // Another program has written at the same moment, so the next call replaces the tables.
    if (transactions > (is_whole ? 2 : 1)) return found;
    if (!transactions) {
      KEELSON_TRY_VALUE(listing, List());
      listing_ = std::move(listing);
    }
  }
  applied_ = {state, bridge_mac};
  return found;
}

void FirewallKeeper::RecordListing() {
  if (listing_) return;
  auto listing = List();
  if (tables_.TakeTransactionCount() != 0) {
    applied_.reset();
  } else if (listing.ok()) {
    listing_ = *std::move(listing);
  }
}

absl::Status FirewallKeeper::Remove() {
  applied_.reset();
  return commands_.Run({"nft", "-f", "-"}, FirewallRemoval()).status();
}

bool FirewallKeeper::IsIntact() {
  const bool untouched = tables_.TakeTransactionCount() == 0;
  if (!applied_) return false;
  if (untouched) return true;
  if (!listing_) return false;
  const auto now = List();
  return now.ok() && *now == *listing_;
}

std::string FirewallKeeper::ChangeBetween(Inputs from, Inputs to) const {
  if (HaveSamePaths(from.state, to.state)) {
    // The hosts would add the same elements to both plans.
    from.state.hosts.clear();
    to.state.hosts.clear();
  }
  return FirewallChange(PlanFirewall(from.state, interfaces_, from.bridge_mac, timeouts_),
                        PlanFirewall(to.state, interfaces_, to.bridge_mac, timeouts_));
}

absl::StatusOr<std::string> FirewallKeeper::List() {
  std::string all;
  for (const char* const family : kFirewallFamilies) {
    // Only the handles tell a saved copy from our table; see client_source_rule.h.
    KEELSON_TRY_VALUE(table,
                      commands_.Run({"nft", "-s", "-a", "list", "table", family, "keelson"}, ""));
    all += table;
  }
  return all;
}

}  // namespace keelson::net
