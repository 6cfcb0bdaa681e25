#include "cluster/discovery/foreign_containers.h"

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/discovery/failed_starts.h"
#include "cluster/discovery/guests.h"
#include "cluster/discovery/registrator.h"
#include "cluster/model/codec.h"

namespace keelson::discovery {
namespace {

std::string NameOfInstance(const model::ContainerInstance& instance) {
  return absl::StrCat(instance.service, "/", instance.id);
}

// The store would refuse a larger report, together with the statuses that share its transaction.
void LimitSize(model::ForeignReport& report) {
  static constexpr size_t kMaxBytes = 256 << 10;
  constexpr size_t kMaxProblems = 20;
  if (report.problems.size() > kMaxProblems) report.problems.resize(kMaxProblems);
  size_t bytes = 0;
  const size_t dropped =
      std::erase_if(report.instances, [&bytes](const model::ContainerInstance& instance) {
        return (bytes += model::EncodeText(instance).size()) > kMaxBytes;
      });
  if (dropped > 0)
    report.problems.push_back(
        absl::StrCat(dropped, " instances exceed the host's limit of 256 KiB"));
}

}  // namespace

ForeignContainers::ForeignContainers(Parts parts)
    : parts_(std::move(parts)), checks_(parts_.loop, parts_.probe, [this] { Publish(); }) {}

void ForeignContainers::OnEngineEvent(const std::string& container) {
  outdated_.insert(container);
  if (!std::exchange(reading_, true)) scope_.Spawn(ReadEngine());
}

void ForeignContainers::Resync() {
  must_list_ = true;
  if (!std::exchange(reading_, true)) scope_.Spawn(ReadEngine());
}

agent::Background ForeignContainers::ResyncForever() {
  while (true) {
    Resync();
    KEELSON_AWAIT(parts_.loop.Sleep(absl::Seconds(10)));
    if (!KnowsAddresses() || !std::exchange(may_have_failed_starts_, false)) continue;
    KEELSON_AWAIT_RESULT(repeated, RepeatFailedStarts(parts_.link));
    may_have_failed_starts_ |= !repeated.ok();
  }
}

// Only one request runs at a time, so an old response never overwrites a newer one.
agent::Background ForeignContainers::ReadEngine() {
  while (must_list_ || !outdated_.empty()) {
    if (std::exchange(must_list_, false)) {
      KEELSON_AWAIT_RESULT(ids,
                           parts_.link.Run(engine::ListForeignContainers(agent::kOverlayNetwork)));
      engine_responds_ = ids.ok();
      may_have_failed_starts_ |= !ids.ok();
      if (ids.ok()) {
        std::erase_if(containers_, [&ids](const auto& one) { return !ids->contains(one.first); });
        outdated_.merge(*ids);
      }
    }
    const std::set<std::string> batch = std::exchange(outdated_, {});
    for (const std::string& id : batch) {
      KEELSON_AWAIT_RESULT(found, parts_.link.Run(engine::InspectForeignContainer(id)));
      if (absl::IsNotFound(found.status())) containers_.erase(id);
      if (!found.ok() || engine::IsManaged(found->labels)) continue;
      const bool is_guest = subnet() && !GuestsOf(*found, *subnet()).empty();
      containers_[id] = {*found, {}};
      if (is_guest) containers_[id].nameservers = EngineNameserversOf(found->process);
    }
    UpdateEngineMembers();
    has_read_ = true;
    Publish();
  }
  reading_ = false;
}

void ForeignContainers::UpdateEngineMembers() {
  EngineMembers members;
  for (const auto& [id, known] : containers_) {
    if (!known.container.is_active()) continue;
    for (const auto& [network, endpoint] : known.container.endpoints) {
      const auto address = net::Ipv4::Parse(endpoint.address);
      if (!address || !network.starts_with(absl::StrCat(agent::kOverlayNetwork, "."))) continue;
      net::Member member{.address = *address, .names = {known.container.name}, .ready = true};
      member.names.insert(member.names.end(), endpoint.aliases.begin(), endpoint.aliases.end());
      members[network].push_back(std::move(member));
    }
  }
  if (std::exchange(engine_members_, members) != members) parts_.changed();
}

void ForeignContainers::OnViewChanged() {
  const model::ClusterView& view = parts_.host.cache().view();
  const auto self = view.hosts().find(parts_.name);
  if (!parts_.host.cache().is_complete() || self == view.hosts().end() || !self->second.info)
    return;
  const auto* const setting = view.records().Find<model::RegistrySetting>({});
  const bool meta_variables = setting != nullptr && setting->meta_variables;
  if (report_ && address_ == self->second.info->address && meta_variables_ == meta_variables)
    return;
  address_ = self->second.info->address;
  meta_variables_ = meta_variables;
  Publish();
}

std::optional<net::Subnet> ForeignContainers::subnet() const {
  const int64_t number = parts_.host.local_state().subnet;
  if (number == 0) return std::nullopt;
  return net::Subnet::Parse(agent::HostSubnet(parts_.range, number).Cidr());
}

bool ForeignContainers::KnowsAddresses() const {
  return subnet() && has_read_ && parts_.host.containers().has_synced();
}

absl::StatusOr<std::string> ForeignContainers::Reserve(const std::string& endpoint,
                                                       const std::optional<std::string>& network) {
  if (!KnowsAddresses())
    return absl::FailedPreconditionError(
        "kvagent does not know the addresses in use yet; try again");
  Release(endpoint);
  KEELSON_TRY_VALUE(address, parts_.host.containers().ReserveAddress());
  reserved_[endpoint] = {address, network};
  Publish();
  return address;
}

void ForeignContainers::Release(const std::string& endpoint) {
  const auto reservation = reserved_.extract(endpoint);
  if (!reservation) return;
  parts_.host.containers().addresses().Release(reservation.mapped().address);
  Publish();
}

std::optional<net::Ipv4> ForeignContainers::MemberAddressOf(const std::string& endpoint) const {
  const auto found = reserved_.find(endpoint);
  if (found == reserved_.end() || !found->second.network) return std::nullopt;
  return net::Ipv4::Parse(found->second.address);
}

const model::ForeignReport& ForeignContainers::LastReport() const {
  if (report_) return *report_;
  const auto* const stored =
      parts_.host.cache().view().records().Find<model::ForeignReport>({.scope = parts_.name});
  return stored != nullptr ? *stored : model::Fields<model::ForeignReport>::Defaults();
}

std::vector<model::Guest> ForeignContainers::guests() const { return LastReport().guests; }

void ForeignContainers::AddDnsSettings(net::NetworkState& state) const {
  for (const model::Guest& guest : LastReport().guests) {
    net::ContainerDns dns{.address = net::Ipv4::Parse(guest.address).value_or(net::Ipv4()),
                          .is_guest = true};
    for (const auto& [id, known] : containers_) {
      if (known.container.name == guest.container) dns.nameservers = known.nameservers;
    }
    state.container_dns.push_back(std::move(dns));
  }
  // Until the agent has read the engine, the engine's name server answers.
  if (!parts_.host.containers().has_synced()) return;
  const auto find = [this](const auto& id) { return parts_.host.containers().Find(id); };
  AddEngineNames(parts_.host.local_state().allocations, find, engine_members_, state);
}

void ForeignContainers::AddContainer(const engine::ForeignContainer& container,
                                     model::ForeignReport& report) const {
  if (!container.is_active() || container.run == engine::Container::Run::kRestarting) return;
  RegistratorOptions options{parts_.name, *address_, std::nullopt, meta_variables_};
  for (const model::Guest& guest : GuestsOf(container, *subnet())) {
    report.guests.push_back(guest);
    options.guest_address = guest.address;
  }
  const auto instances = InstancesOf(container, options);
  if (instances.ok()) {
    report.instances.insert(report.instances.end(), instances->begin(), instances->end());
  } else {
    report.problems.push_back(absl::StrCat("the container ", container.name,
                                           " is not registered: ", instances.status().message()));
  }
}

// An instance keeps its order, and until its first check also its health, over the agent's restart.
void ForeignContainers::CompleteInstances(model::ForeignReport& report) {
  std::map<std::string, model::ContainerInstance> before;
  for (const auto& instance : LastReport().instances) before[NameOfInstance(instance)] = instance;
  std::map<std::string, model::Registration> checked;
  for (const model::ContainerInstance& instance : report.instances) {
    if (instance.registration.check) checked[NameOfInstance(instance)] = instance.registration;
  }
  checks_.Set(checked);
  const model::ContainerInstance fresh{
      .registration = {.order = parts_.host.cache().epoch().revision + 1},
      .problem = "its health check has not passed yet"};
  for (model::ContainerInstance& instance : report.instances) {
    const std::string name = NameOfInstance(instance);
    const model::ContainerInstance& last = before.try_emplace(name, fresh).first->second;
    instance.registration.order = last.registration.order;
    const auto result = checks_.ResultOf(name);
    if (!instance.problem && instance.registration.check)
      instance.problem = result ? result->error : last.problem;
    if (!engine_responds_ && !instance.registration.check)
      instance.problem = "the engine of its host does not respond";
  }
}

void ForeignContainers::Publish() {
  std::set<std::string> addresses;
  for (const auto& [id, known] : containers_) {
    for (const auto& [name, endpoint] : known.container.endpoints)
      addresses.insert(endpoint.address);
  }
  parts_.host.containers().addresses().SetForeign(addresses);
  if (!has_read_ || !address_ || !subnet()) return;
  model::ForeignReport report;
  for (const auto& [id, known] : containers_) AddContainer(known.container, report);
  for (const auto& [endpoint, one] : reserved_) {
    if (one.network && !addresses.contains(one.address))
      report.guests.push_back({.network = *one.network, .address = one.address});
  }
  CompleteInstances(report);
  LimitSize(report);
  report_ = report;
  const std::string key = model::KeyFor<model::ForeignReport>({.scope = parts_.name});
  const bool is_empty = report == model::ForeignReport();
  // A restored store may have a report that this agent never wrote.
  if (std::exchange(published_, !is_empty) || !is_empty ||
      parts_.host.cache().view().RevisionOf(key) != 0) {
    parts_.host.publisher().Set(key,
                                is_empty ? std::nullopt : std::optional(model::EncodeText(report)));
    parts_.changed();
  }
}

}  // namespace keelson::discovery
