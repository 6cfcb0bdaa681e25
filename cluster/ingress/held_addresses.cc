#include "cluster/ingress/held_addresses.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>

#include <algorithm>
#include <bit>
#include <vector>

#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/ingress/entries.h"
#include "cluster/model/codec.h"
#include "cluster/net/commands.h"

namespace keelson::ingress {
namespace {

constexpr char kLoopbackDevice[] = "lo";

struct DeviceAddress {
  std::string device;
  std::string address;
  net::Subnet subnet;
  bool has_arp = false;  // And a carrier.
};

std::vector<DeviceAddress> DeviceAddresses() {
  const auto bits_of = [](const sockaddr* address) {
    return ntohl(reinterpret_cast<const sockaddr_in*>(address)->sin_addr.s_addr);
  };
  std::vector<DeviceAddress> found;
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return found;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    const net::Ipv4 address{bits_of(one->ifa_addr)};
    const std::string label = one->ifa_name;
    found.push_back({label.substr(0, label.find(':')), address.Text(),
                     net::Subnet::Around(address, std::popcount(bits_of(one->ifa_netmask))),
                     (one->ifa_flags & (IFF_NOARP | IFF_LOOPBACK | IFF_RUNNING)) == IFF_RUNNING});
  }
  freeifaddrs(all);
  return found;
}

bool HostHas(const std::string& address) {
  const std::vector<DeviceAddress> all = DeviceAddresses();
  return std::ranges::find(all, address, &DeviceAddress::address) != all.end();
}

// With /32, the address adds no route, and the host's own connections do not start from it.
absl::Status ChangeAddress(const char* verb, const std::string& address,
                           const std::string& device) {
  return net::SystemCommands()
      .Run({"ip", "address", verb, address + "/32", "dev", device}, "")
      .status();
}

}  // namespace

HeldAddresses::HeldAddresses(const std::string& run_directory)
    : path_(run_directory + "/entry-addresses.json"),
      devices_(model::DecodeText<model::StringMap>(ReadFileContent(path_).value_or(""))
                   .value_or(model::StringMap())) {}

model::EntryReport HeldAddresses::Reconcile(const Desired& desired) {
  std::map<std::string, Wanted> entries = desired.entries.value_or(std::map<std::string, Wanted>());
  for (const auto& [address, device] : devices_) {
    entries.try_emplace(address, Wanted{device != kLoopbackDevice,
                                        desired.entries ? std::optional(false) : std::nullopt});
  }
  std::erase_if(memory_, [&entries](const auto& one) { return !entries.contains(one.first); });
  Listen(std::ranges::any_of(entries, [](const auto& one) { return one.second.by_arp; }));

  model::EntryReport report;
  for (const auto& [address, wanted] : entries) {
    const absl::Status status = ReconcileOne(address, wanted, desired.has_lease);
    if (!status.ok()) report.errors[address] = std::string(status.message());
    if (status.ok() && devices_.contains(address)) report.held.insert(address);
  }
  UpdateYieldingRules();
  return report;
}

// With these rules, a host whose agent has ended yields to its successor. They are written again
// now and then, because a flush of the firewall removes them.
void HeldAddresses::UpdateYieldingRules() {
  std::map<std::string, std::string> by_arp = devices_;
  std::erase_if(by_arp, [](const auto& one) { return one.second == kLoopbackDevice; });
  const std::string rules = by_arp.empty() || !arp_.ok() ? "" : arp_->YieldingRules(by_arp);
  if (rules_ == rules && (rules.empty() || absl::Now() - rules_written_ < absl::Seconds(30)))
    return;
  rules_ = rules;
  rules_written_ = absl::Now();
  // A kernel without nftables for ARP must still be able to hold the address.
  const std::string removal = "add table arp keelson_entries\ndelete table arp keelson_entries\n";
  net::SystemCommands().Run({"nft", "-f", "-"}, removal + rules).IgnoreError();
}

void HeldAddresses::Listen(bool is_needed) {
  if (!is_needed) arp_ = absl::UnknownError("no address needs ARP");
  if (is_needed && !arp_.ok()) arp_ = ArpSocket::Open();
  if (!arp_.ok()) return;
  for (const auto& [address, device, is_announcement] : arp_->TakeClaims()) {
    const auto known = memory_.find(address);
    if (known == memory_.end() || DeviceFor(address, true).value_or("") != device) continue;
    known->second.claim_heard = absl::Now();
    if (is_announcement) known->second.rival_heard = absl::Now();
  }
}

absl::StatusOr<std::string> HeldAddresses::DeviceFor(const std::string& address,
                                                     bool by_arp) const {
  const std::optional<net::Ipv4> parsed = net::Ipv4::Parse(address);
  if (!parsed) return absl::InvalidArgumentError(address + " is not an IPv4 address");
  if (!devices_.contains(address) && HostHas(address))
    return absl::FailedPreconditionError("the host has that address already; remove it there");
  if (!by_arp) return kLoopbackDevice;
  KEELSON_TRY(arp_.status());
  for (const DeviceAddress& own : DeviceAddresses()) {
    if (!own.has_arp || !own.subnet.Contains(*parsed) || own.device.starts_with("keelson"))
      continue;
    const uint32_t host_mask = ~own.subnet.mask().bits;
    const uint32_t host_bits = parsed->bits & host_mask;
    if (host_mask > 1 && (host_bits == 0 || host_bits == host_mask))
      return absl::FailedPreconditionError("it is the first or the last address of its network");
    return own.device;
  }
  return absl::FailedPreconditionError(
      "none of the host's networks has that address and a working link; in a cloud, use --command");
}

// A mistyped address may be the router's. One that a host has held is the cluster's, and its
// former holder may still reply. Returns false until the probes have had time for a reply.
absl::StatusOr<bool> HeldAddresses::IsKnownToBeFree(const std::string& address,
                                                    const std::string& device) {
  constexpr absl::Duration kProbePause = absl::Milliseconds(500);
  Memory& memory = memory_[address];
  if (memory.is_ours) return true;
  const absl::Time now = absl::Now();
  const bool has_waited = memory.probed - memory.first_probed >= 2 * kProbePause;
  if (now - memory.probed >= kProbePause) {
    KEELSON_TRY(arp_->Probe(net::Ipv4::Parse(address).value_or(net::Ipv4()), device));
    memory.probed = now;
    memory.first_probed = std::min(memory.first_probed, now);
  }
  // Measured from the last probe, so that a pause of this agent does not pass for silence.
  if (memory.probed - memory.claim_heard < 6 * kProbePause)
    return absl::FailedPreconditionError("another machine uses that address; choose a free one");
  return has_waited;
}

absl::Status HeldAddresses::ReconcileOne(const std::string& address, const Wanted& wanted,
                                         bool has_lease) {
  constexpr absl::Duration kAnnouncePause = absl::Seconds(1);
  // The failure is reported this long, so that the address does not come straight back.
  constexpr absl::Duration kFailurePause = absl::Seconds(30);
  // A provider may change its routes some time after the command has ended.
  constexpr absl::Duration kLinger = absl::Seconds(30);
  const absl::Time now = absl::Now();
  Memory& memory = memory_[address];
  const bool holds = devices_.contains(address);
  memory.is_ours |= holds || wanted.has_holder;
  if (wanted.assigned != false) memory.assigned = now;
  const bool lingers =
      wanted.lingers && wanted.assigned == false && now - memory.assigned < kLinger;
  const bool should_hold = ShouldHold({.holds = holds,
                                       .assigned = lingers ? std::nullopt : wanted.assigned,
                                       .has_lease = has_lease,
                                       .hears_rival = now - memory.rival_heard < 4 * kAnnouncePause,
                                       .has_yielded = memory.has_yielded});
  memory.has_yielded = !should_hold && wanted.assigned != false && (holds || memory.has_yielded);
  if (holds && !should_hold) KEELSON_TRY(Release(address));
  if (now - memory.failed < kFailurePause) return memory.failure;
  KEELSON_TRY_VALUE(device, DeviceFor(address, wanted.by_arp));
  KEELSON_TRY_VALUE(is_free, wanted.by_arp ? IsKnownToBeFree(address, device) : true);
  if (!should_hold || !is_free) return absl::OkStatus();

  memory.failure = Hold(address, device);
  if (memory.failure.ok() && wanted.by_arp && has_lease &&
      now - memory.announced >= kAnnouncePause) {
    memory.announced = now;
    memory.failure = arp_->Announce(net::Ipv4::Parse(address).value_or(net::Ipv4()), device);
  }
  if (!memory.failure.ok()) memory.failed = now;
  return memory.failure;
}

// It also adds the address again after a network manager has removed it.
absl::Status HeldAddresses::Hold(const std::string& address, const std::string& device) {
  if (devices_.contains(address) && devices_.at(address) != device) KEELSON_TRY(Release(address));
  if (HostHas(address)) return absl::OkStatus();
  devices_[address] = device;
  KEELSON_TRY(Save());
  return ChangeAddress("add", address, device);
}

absl::Status HeldAddresses::Release(const std::string& address) {
  if (HostHas(address)) KEELSON_TRY(ChangeAddress("del", address, devices_.at(address)));
  devices_.erase(address);
  return Save();
}

absl::Status HeldAddresses::Save() const {
  return WriteFileAtomically(path_, model::EncodeText(devices_), {.durable = false});
}

}  // namespace keelson::ingress
