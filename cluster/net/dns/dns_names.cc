#include "cluster/net/dns/dns_names.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace keelson::net {
namespace {

using NamedNetwork = std::pair<const std::string, Network>;
using Networks = std::vector<const NamedNetwork*>;

constexpr char kTasks[] = "tasks.";

class ScopeMaker {
 public:
  enum class Asker { kContainer, kHost };

  explicit ScopeMaker(Asker asker) : asker_(asker) {}

  std::unique_ptr<DnsScope> Make(const Networks& networks) {
    for (const NamedNetwork* const network : networks) {
      Add(network->first, network->second);
      for (const Service& service : network->second.services) {
        // The scheduler does not know that an external network has a subnet.
        if (HasOwnAddresses(network->second)) {
          for (const std::string& known : service.names) Declare(known, network->first);
          continue;
        }
        AddTaskNames(network->first, network->second, service);
        if (asker_ == Asker::kContainer && !service.down) AddService(network->first, service);
      }
    }
    for (auto& [name, members] : scope_->names) KeepReady(members);
    for (auto& [name, services] : scope_->service_names) AddOtherMembers(name, services);
    for (auto& [address, named] : scope_->by_address) NameAlone(*named);
    return std::move(scope_);
  }

 private:
  bool HasOwnAddresses(const Network& network) const {
    return network.engine_members && asker_ == Asker::kContainer;
  }

  void Add(const std::string& name, const Network& network) {
    scope_->internal &= network.internal;
    for (const std::string& known : network.names) Declare(known, name);
    const bool has_own_addresses = HasOwnAddresses(network);
    for (const Member& member : has_own_addresses ? *network.engine_members : network.members) {
      const DnsScope::Named* const named = NamedOf(member, name);
      for (const std::string& known : member.names) Enter(scope_->names, known, name, named);
      if (!member.service.empty()) Enter(scope_->names, kTasks + member.service, name, named);
    }
    if (!has_own_addresses) return;
    for (const Member& member : network.members) {
      NamedOf(member, name);
      for (const std::string& known : member.names) Declare(known, name);
    }
  }

  const DnsScope::Named* NamedOf(const Member& member, const std::string& network) {
    std::unique_ptr<DnsScope::Named>& named = scope_->by_address[member.address.bits];
    if (named == nullptr)
      named = std::make_unique<DnsScope::Named>(DnsScope::Named{&member, "", network});
    return named.get();
  }

  void AddTaskNames(const std::string& name, const Network& network, const Service& service) {
    for (const std::string& known : service.names) {
      Declare(known, name);
      Declare(kTasks + known, name);
      for (const Member& member : network.members) {
        if (member.service_address != service.address) continue;
        Enter(scope_->names, kTasks + known, name, scope_->by_address[member.address.bits].get());
      }
    }
  }

  void AddService(const std::string& network, const Service& service) {
    std::unique_ptr<DnsScope::Named>& named = scope_->by_address[service.address.bits];
    if (named == nullptr) {
      scope_->services.push_back({.address = service.address, .names = service.names});
      named =
          std::make_unique<DnsScope::Named>(DnsScope::Named{&scope_->services.back(), "", network});
    }
    for (const std::string& known : service.names) {
      Enter(scope_->service_names, known, network, named.get());
    }
  }

  void AddOtherMembers(const std::string& name, std::vector<const DnsScope::Named*>& answers) {
    for (const DnsScope::Named* const named : scope_->names.at(name)) {
      const bool is_covered = std::any_of(answers.begin(), answers.end(), [named](const auto* one) {
        return one->member->address == named->member->service_address;
      });
      if (!is_covered) answers.push_back(named);
    }
  }

  static std::array<std::string, 2> FormsOf(const std::string& name, const std::string& network) {
    return {absl::AsciiStrToLower(name), absl::AsciiStrToLower(absl::StrCat(name, ".", network))};
  }

  void Declare(const std::string& name, const std::string& network) {
    for (const std::string& form : FormsOf(name, network)) Claim(form, network);
  }

  // Declares the name, and returns whether `network` answers it. For a container that is the first
  // network with the name, even if no member has it at the moment. `tasks.NAME` follows NAME.
  bool Claim(const std::string& form, const std::string& network) {
    scope_->names.try_emplace(form);
    if (asker_ == Asker::kHost) return true;
    const std::string name(absl::StripPrefix(form, kTasks));
    return answering_.try_emplace(name, network).first->second == network;
  }

  void Enter(decltype(DnsScope::names)& names, const std::string& name, const std::string& network,
             const DnsScope::Named* named) {
    for (const std::string& form : FormsOf(name, network)) {
      if (!Claim(form, network)) continue;
      std::vector<const DnsScope::Named*>& members = names[form];
      if (std::find(members.begin(), members.end(), named) == members.end())
        members.push_back(named);
    }
  }

  static void KeepReady(std::vector<const DnsScope::Named*>& members) {
    const auto ready = [](const DnsScope::Named* named) { return named->member->ready; };
    const bool some = std::any_of(members.begin(), members.end(), ready);
    std::erase_if(members, [some, &ready](const DnsScope::Named* named) {
      return some ? !ready(named) : !named->member->runs;
    });
  }

  // The last name that no other member has: containers have their service's names first.
  void NameAlone(DnsScope::Named& named) const {
    for (const std::string& name : named.member->names) {
      const std::string lower = absl::AsciiStrToLower(name);
      const auto& members =
          (scope_->service_names.contains(lower) ? scope_->service_names : scope_->names).at(lower);
      const bool is_alone = members.size() == 1 && members[0] == &named;
      if (named.own_name.empty() || (is_alone && !named.member->service.empty())) {
        named.own_name = name;
      }
    }
  }

  const Asker asker_;
  std::unordered_map<std::string, std::string> answering_;  // the network, by name
  std::unique_ptr<DnsScope> scope_ = std::make_unique<DnsScope>();
};

// The networks of each container of this host, in the order in which they are asked.
std::map<Ipv4, Networks> NetworksByContainer(const NetworkState& state) {
  std::map<Ipv4, std::multimap<int64_t, const NamedNetwork*>> ranked;
  for (const NamedNetwork& network : state.networks) {
    for (const Member& member : network.second.members) {
      if (state.subnet.Contains(member.address))
        ranked[member.address].emplace(member.network_rank, &network);
    }
  }
  std::map<Ipv4, Networks> networks_of;
  for (const auto& [address, by_rank] : ranked) {
    Networks& networks = networks_of[address];
    for (const auto& [rank, network] : by_rank) {
      if (std::ranges::find(networks, network) == networks.end()) networks.push_back(network);
    }
  }
  return networks_of;
}

}  // namespace

DnsNames::DnsNames(NetworkState state) : state_(std::move(state)) {
  std::map<Networks, const DnsScope*> scopes;
  for (const auto& [address, networks] : NetworksByContainer(state_)) {
    const DnsScope*& scope = scopes[networks];
    if (scope == nullptr)
      scope = scopes_.emplace_back(ScopeMaker(ScopeMaker::Asker::kContainer).Make(networks)).get();
    scope_of_[address.bits] = scope;
  }
  Networks all;
  for (const NamedNetwork& network : state_.networks) all.push_back(&network);
  scopes_.push_back(ScopeMaker(ScopeMaker::Asker::kHost).Make(all));
  for (const Ipv4 own : {state_.subnet.base, state_.subnet.gateway()}) {
    scope_of_[own.bits] = scopes_.back().get();
  }
}

const DnsScope* DnsNames::ScopeOf(Ipv4 asker) const {
  const auto found = scope_of_.find(asker.bits);
  return found == scope_of_.end() ? nullptr : found->second;
}

}  // namespace keelson::net
