#include "cluster/net/dns/dns_desk.h"

#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "cluster/net/dns/dns_registry.h"
#include "cluster/net/firewall/service_addresses.h"

namespace keelson::net {
namespace {

constexpr size_t kPlainUdpBytes = 512;
constexpr size_t kTcpBytes = 65535;

// "9.1.210.10.in-addr.arpa" is 10.210.1.9.
std::optional<Ipv4> ReversedAddress(std::string_view name) {
  constexpr std::string_view kSuffix = ".in-addr.arpa";
  if (!absl::EndsWith(ToAbsl(name), ToAbsl(kSuffix))) return std::nullopt;
  const auto reversed = Ipv4::Parse(name.substr(0, name.size() - kSuffix.size()));
  if (!reversed) return std::nullopt;
  return Ipv4{__builtin_bswap32(reversed->bits)};
}

// A port as SRV names it: "_80._tcp.web" or, if the port has a name, "_http._tcp.web".
struct AskedPort {
  std::string_view port;
  Protocol protocol = Protocol::kTcp;
  std::string service;
};

std::optional<AskedPort> AskedPortOf(std::string_view name) {
  if (name.empty() || name[0] != '_') return std::nullopt;
  const size_t end = name.find('.');
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view rest = name.substr(end + 1);
  const bool tcp = absl::StartsWith(ToAbsl(rest), "_tcp.");
  if (!tcp && !absl::StartsWith(ToAbsl(rest), "_udp.")) return std::nullopt;
  return AskedPort{name.substr(1, end - 1), tcp ? Protocol::kTcp : Protocol::kUdp,
                   std::string(rest.substr(5))};
}

bool IsAsked(const MemberPort& port, const AskedPort& asked) {
  return port.protocol == asked.protocol &&
         (std::to_string(port.port) == asked.port ||
          (!port.name.empty() && absl::EqualsIgnoreCase(port.name, ToAbsl(asked.port))));
}

std::string SrvData(uint16_t port, std::string_view target) {
  std::string data(4, '\0');  // priority and weight: all alike
  data += static_cast<char>(port >> 8);
  data += static_cast<char>(port);
  data += target;
  return data;
}

// Says how long "there is no such thing" holds (RFC 2308).
void AddSoa(DnsWriter& writer) {
  static const std::string data = [] {
    std::string soa = DnsNameBytes("keelson") + DnsNameBytes("nobody.keelson");
    for (const uint32_t number : {1u, 3600u, 600u, 86400u, kDnsTtlSeconds}) {
      for (int shift = 24; shift >= 0; shift -= 8) soa += static_cast<char>(number >> shift);
    }
    return soa;
  }();
  writer.Add(DnsWriter::Section::kAuthority, DnsWriter::kRoot, DnsType::kSoa, kDnsTtlSeconds, data);
}

}  // namespace

DnsDesk::Verdict DnsDesk::Judge(std::string_view packet, Ipv4 asker, Transport transport,
                                std::string& answer) {
  const DnsReading reading = ReadDnsQuery(packet, query_);
  if (reading == DnsReading::kNone || names_ == nullptr) return Verdict::kIgnore;
  const size_t limit =
      transport == Transport::kTcp ? kTcpBytes : query_.udp_size.value_or(kPlainUdpBytes);
  const auto refuse = [&](DnsCode code) {
    DnsWriter(query_, limit, answer).Finish(code);
    return Verdict::kAnswer;
  };
  if (reading == DnsReading::kBroken) return refuse(DnsCode::kBadFormat);
  if (!query_.IsPlain()) return refuse(DnsCode::kNotImplemented);
  if (query_.edns_version != 0) return refuse(DnsCode::kBadVersion);
  if (clients_ == DnsClients::kOtherMachines)
    return AnswerFromRegistry(asker, limit, answer) ? Verdict::kAnswer : refuse(DnsCode::kRefused);
  if (!names_->state().subnet.Contains(asker)) return refuse(DnsCode::kRefused);
  const DnsScope* const scope = names_->ScopeOf(asker);
  if (scope == nullptr) {
    const bool may_be_ours = query_.name.find('.') == std::string::npos ||
                             RegistryNameOf(names_->state(), query_.name, asker);
    return may_be_ours ? Verdict::kLater : Verdict::kForward;
  }
  if (AnswerFromRegistry(asker, limit, answer)) return Verdict::kAnswer;
  if (query_.klass == kDnsInternet && JudgeOurs(*scope, asker, limit, answer))
    return Verdict::kAnswer;
  return scope->internal ? refuse(DnsCode::kRefused) : Verdict::kForward;
}

std::string DnsDesk::Refusal(std::string_view packet, DnsCode code) {
  std::string answer;
  DnsQuery query;
  ReadDnsQuery(packet, query);
  DnsWriter(query, kPlainUdpBytes, answer).Finish(code);
  return answer;
}

// False if the name is none of ours.
bool DnsDesk::JudgeOurs(const DnsScope& scope, Ipv4 asker, size_t limit, std::string& answer) {
  const auto found = scope.names.find(query_.name);
  if (found != scope.names.end()) {
    const auto services = scope.service_names.find(query_.name);
    const Members& members =
        services != scope.service_names.end() ? services->second : found->second;
    const auto self = scope.by_address.find(asker.bits);
    if (members.empty()) {
      Nothing(DnsCode::kNoSuchName, limit, answer);
    } else if (query_.type == DnsType::kA) {
      Addresses(members, self != scope.by_address.end() ? self->second->member : nullptr, limit,
                answer);
    } else {
      Nothing(DnsCode::kNoError, limit, answer);
    }
    return true;
  }
  if (const auto asked = AskedPortOf(query_.name)) {
    const auto service = scope.names.find(asked->service);
    if (service == scope.names.end()) return false;
    Services(service->second, limit, answer);
    return true;
  }
  return JudgeReverse(scope, limit, answer);
}

// These responses are not cached: their records have the TTL 0, and the negative ones have no SOA.
bool DnsDesk::AnswerFromRegistry(Ipv4 asker, size_t limit, std::string& answer) {
  using Section = DnsWriter::Section;
  const auto name = RegistryNameOf(names_->state(), query_.name, asker);
  if (!name || query_.klass != kDnsInternet) return false;
  std::vector<TargetAddress> found = FindInstances(*names_, *name, asker);
  for (size_t left = found.size(); left > 1; --left)
    std::swap(found[left - 1], found[Random() % left]);
  DnsWriter writer(query_, limit, answer);
  std::set<Ipv4> addresses;
  std::set<TargetAddress> targets;
  for (const TargetAddress& one : found) {
    if (query_.type == DnsType::kA && addresses.insert(one.address).second)
      writer.AddAddress(Section::kAnswer, DnsWriter::kAsked, 0, one.address);
    if (query_.type != DnsType::kSrv || one.port == 0 || !targets.insert(one).second) continue;
    std::string data = SrvData(one.port, DnsNameBytes(RegistryTargetOf(one.address)));
    data[3] = 1;  // HAProxy sends no requests to a target of weight 0.
    writer.Add(Section::kAnswer, DnsWriter::kAsked, DnsType::kSrv, 0, data);
  }
  for (const TargetAddress& one : targets) {
    if (!addresses.insert(one.address).second) continue;
    writer.AddAddress(Section::kAdditional, DnsNameBytes(RegistryTargetOf(one.address)), 0,
                      one.address);
  }
  // NXDOMAIN would tell a resolver that no name below these exists (RFC 8020).
  const bool has_children = name->empty() || name == "addr" || name == "_tcp" || name == "_udp";
  writer.Finish(found.empty() && !has_children ? DnsCode::kNoSuchName : DnsCode::kNoError);
  return true;
}

bool DnsDesk::JudgeReverse(const DnsScope& scope, size_t limit, std::string& answer) {
  const auto address = ReversedAddress(query_.name);
  if (!address) return false;
  const auto found = scope.by_address.find(address->bits);
  if (found == scope.by_address.end() && !names_->state().range.Contains(*address) &&
      !kOverflowBlock.Contains(*address))
    return false;
  const DnsScope::Named* const named =
      found == scope.by_address.end() ? nullptr : found->second.get();
  const std::string name =
      named == nullptr ? "" : DnsNameBytes(absl::StrCat(named->own_name, ".", named->network));
  if (name.empty() || query_.type != DnsType::kPtr) {
    Nothing(name.empty() ? DnsCode::kNoSuchName : DnsCode::kNoError, limit, answer);
    return true;
  }
  DnsWriter writer(query_, limit, answer);
  writer.Add(DnsWriter::Section::kAnswer, DnsWriter::kAsked, DnsType::kPtr, kDnsTtlSeconds, name);
  writer.Finish(DnsCode::kNoError);
  return true;
}

void DnsDesk::Addresses(const Members& members, const Member* asker, size_t limit,
                        std::string& answer) {
  DnsWriter writer(query_, limit, answer);
  for (const DnsScope::Named* const named : Shuffled(members)) {
    // Programs bind to the address of their own service's name.
    const bool is_own = asker != nullptr && asker->service_address == named->member->address;
    if (!writer.AddAddress(DnsWriter::Section::kAnswer, DnsWriter::kAsked, kDnsTtlSeconds,
                           is_own ? asker->address : named->member->address)) {
      break;
    }
  }
  writer.Finish(DnsCode::kNoError);
}

void DnsDesk::Services(const Members& members, size_t limit, std::string& answer) {
  const auto asked = AskedPortOf(query_.name);
  std::vector<std::pair<std::string, Ipv4>> targets;
  DnsWriter writer(query_, limit, answer);
  for (const DnsScope::Named* const named : Shuffled(members)) {
    for (const MemberPort& port : named->member->ports) {
      const std::string target = DnsNameBytes(named->own_name);
      if (!IsAsked(port, *asked) || target.empty()) continue;
      targets.emplace_back(target, named->member->address);
      if (query_.type == DnsType::kSrv) {
        writer.Add(DnsWriter::Section::kAnswer, DnsWriter::kAsked, DnsType::kSrv, kDnsTtlSeconds,
                   SrvData(port.port, target));
      }
    }
  }
  if (targets.empty()) return Nothing(DnsCode::kNoSuchName, limit, answer);
  if (query_.type != DnsType::kSrv) return Nothing(DnsCode::kNoError, limit, answer);
  for (const auto& [target, address] : targets) {
    writer.AddAddress(DnsWriter::Section::kAdditional, target, kDnsTtlSeconds, address);
  }
  writer.Finish(DnsCode::kNoError);
}

void DnsDesk::Nothing(DnsCode code, size_t limit, std::string& answer) {
  DnsWriter writer(query_, limit, answer);
  AddSoa(writer);
  writer.Finish(code);
}

const DnsDesk::Members& DnsDesk::Shuffled(const Members& members) {
  shuffled_ = members;
  for (size_t left = shuffled_.size(); left > 1; --left) {
    std::swap(shuffled_[left - 1], shuffled_[Random() % left]);
  }
  return shuffled_;
}

// Xorshift: which of equal addresses comes first need not be hard to guess.
uint64_t DnsDesk::Random() {
  random_ ^= random_ << 13;
  random_ ^= random_ >> 7;
  random_ ^= random_ << 17;
  return random_ >> 16;
}

}  // namespace keelson::net
