#include "cluster/agent/host_subnet.h"

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace keelson::agent {

HostSubnet::HostSubnet(const std::string& range, int64_t number)
    : prefix_(
          absl::StrCat(range.substr(0, range.find('.', range.find('.') + 1)), ".", number, ".")) {}

std::string HostSubnet::Address(int last_byte) const { return absl::StrCat(prefix_, last_byte); }

absl::StatusOr<std::string> AddressPool::Reserve(const HostSubnet& subnet,
                                                 const std::set<std::string>& used) {
  constexpr int kFirst = 2;
  constexpr int kLast = 253;
  for (int tried = kFirst; tried <= kLast; ++tried) {
    last_ = last_ < kLast ? last_ + 1 : kFirst;
    std::string address = subnet.Address(last_);
    if (!used.contains(address) && reserved_.insert(address).second) return address;
  }
  return absl::FailedPreconditionError("all 252 container addresses of this host are in use");
}

void AddressPool::Release(const std::string& address) {
  const bool was_reserved = reserved_.erase(address) == 1;
  KEELSON_CHECK(was_reserved, "each reserved address is released once");
}

}  // namespace keelson::agent
