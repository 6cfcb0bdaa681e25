#include "cluster/net/firewall/flush_guard.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"

namespace keelson::net {

absl::Status FlushGuard::Hold(const Subnet& subnet) {
  if (owner_ == nullptr || subnet_ != subnet || owner_->HasEnded()) return Create(subnet);
  if (!verify_at_ || std::chrono::steady_clock::now() < *verify_at_) return absl::OkStatus();
  verify_at_.reset();
  if (commands_.Run({"nft", "list", "table", "bridge", "guard_keelson"}, "").ok())
    return absl::OkStatus();
  KEELSON_TRY(Create(subnet));
  if (std::exchange(has_failed_, true)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "cannot create the nftables table guard_keelson, which needs Linux 5.12; without it, "
      "projects are not isolated for a moment after `nft flush ruleset`");
}

absl::Status FlushGuard::Create(const Subnet& subnet) {
  Release();
  // One line is one transaction.
  std::string table = "add table bridge guard_keelson { flags owner;";
  for (const char* const hook : {"forward", "output"}) {
    absl::StrAppend(&table, " chain ", hook, " { type filter hook ", hook, " priority 1;",
                    " meta mark & ", kCheckedMark, " != 0 accept; ip daddr ", subnet.Text(),
                    " drop; ip saddr ", subnet.Text(), " drop; };");
  }
  KEELSON_TRY_VALUE(owner, commands_.Start({"nft", "--interactive"}, table + " }\n"));
  owner_ = std::move(owner);
  subnet_ = subnet;
  verify_at_ = std::chrono::steady_clock::now() + std::chrono::seconds(has_failed_ ? 60 : 5);
  return absl::OkStatus();
}

}  // namespace keelson::net
