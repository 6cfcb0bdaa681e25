#include "cluster/agent/network/host_subnet.h"

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/net/ipv4.h"

namespace keelson::agent {

int64_t SubnetsIn(const std::string& range) {
  const auto whole = net::Subnet::Parse(range);
  // With an invalid range the host still claims a subnet, and then reports the range.
  return whole && whole->prefix < 24 ? int64_t{1} << (24 - whole->prefix) : 256;
}

HostSubnet::HostSubnet(const std::string& range, int64_t number) {
  const net::Ipv4 base = net::Ipv4::Parse(range.substr(0, range.find('/'))).value_or(net::Ipv4());
  prefix_ = net::Ipv4{base.bits + static_cast<uint32_t>(number << 8)}.Text();
  prefix_.erase(prefix_.rfind('.') + 1);
}

std::string HostSubnet::Address(int last_byte) const { return absl::StrCat(prefix_, last_byte); }

absl::StatusOr<std::string> AddressPool::Reserve(const HostSubnet& subnet,
                                                 const std::set<std::string>& used) {
  constexpr int kFirst = 2;
  constexpr int kLast = 253;
  for (int tried = kFirst; tried <= kLast; ++tried) {
    last_ = last_ < kLast ? last_ + 1 : kFirst;
    std::string address = subnet.Address(last_);
    if (!used.contains(address) && !foreign_.contains(address) && reserved_.insert(address).second)
      return address;
  }
  return absl::FailedPreconditionError("all 252 container addresses of this host are in use");
}

void AddressPool::Release(const std::string& address) {
  const bool was_reserved = reserved_.erase(address) == 1;
  KEELSON_CHECK(was_reserved, "each reserved address is released once");
}

}  // namespace keelson::agent
