#include "cluster/net/firewall/flush_guard.h"

#include "absl/strings/str_cat.h"
#include "base/try.h"

namespace keelson::net {

absl::Status FlushGuard::Hold(const Subnet& subnet) {
  if (owner_ != nullptr && subnet_ == subnet && !owner_->HasEnded()) return absl::OkStatus();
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
  return absl::OkStatus();
}

}  // namespace keelson::net
