#include "cluster/registry/catalog.h"

#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/json.h"
#include "cluster/model/codec.h"
#include "cluster/model/ownership.h"
#include "cluster/model/registry_records.h"
#include "proto/keelson/registration.h"

namespace keelson::registry {
namespace {

std::optional<model::PortId> ListedPortOf(const model::ServiceSpec& spec) {
  for (const model::PortSpec& port : spec.ports) {
    if (spec.listing.port.value_or(port.target) == port.target) return TargetOf(port);
  }
  if (spec.listing.port) return model::PortId{*spec.listing.port, "tcp"};
  for (const model::RouteSpec& route : spec.routes) {
    if (!route.redirect) return model::PortId{route.port, "tcp"};
  }
  int64_t number = 0;
  const std::string exposed = spec.expose.empty() ? "" : spec.expose[0];
  if (!absl::SimpleAtoi(exposed.substr(0, exposed.find_first_of("/-")), &number)) return {};
  return model::PortId{number, exposed.ends_with("/udp") ? "udp" : "tcp"};
}

void SetAddresses(const model::ServiceSpec& spec, const std::string& host_ip, Instance& instance) {
  if (spec.network_mode.kind == model::NamespaceMode::Kind::kHost) instance.address.ip = host_ip;
  const std::optional<model::PortId> listed = ListedPortOf(spec);
  if (!listed) return;
  instance.address.port = listed->number;
  instance.protocol = listed->protocol;
  for (const model::PortSpec& port : spec.ports) {
    const auto outer = PublishedOf(port);
    if (!outer || TargetOf(port) != *listed || ScopeOf(port) == model::PortScope::kLoopback)
      continue;
    const bool is_bound = BitsOfIpAddress(port.host_ip) == 32 && port.host_ip != "0.0.0.0";
    instance.published = {is_bound ? port.host_ip : host_ip, outer->number};
  }
}

Instance InstanceOfTask(const model::HostView& host, const model::Task& task) {
  const model::Allocation& allocation = *task.allocation;
  const model::ListingSpec& listing = allocation.spec->listing;
  Instance instance{.service = ListedNameOf(allocation.slot.service, *allocation.spec),
                    .id = allocation.id.str(),
                    .source = Source::kApplication,
                    .owner = allocation.slot.service,
                    .host = allocation.host,
                    .address = {task.status->address},
                    .tags = listing.tags,
                    .meta = listing.meta,
                    .order = static_cast<int64_t>(allocation.id.revision())};
  SetAddresses(*allocation.spec, host.info->address, instance);
  // A network with its own subnet exists on one host only.
  if (!task.status->host_ports.empty()) instance.address = instance.outside();
  if (!task.status->ready()) instance.problem = "the container is not ready";
  if (host.isolation) instance.problem = "other hosts cannot reach its host";
  if (!host.live) instance.problem = "its host is lost";
  return instance;
}

Instance InstanceOfRecord(std::string service, std::string id, const model::Registration& record) {
  return {.service = std::move(service),
          .id = std::move(id),
          .address = {record.address, record.port},
          .protocol = record.protocol,
          .tags = record.tags,
          .meta = record.meta,
          .order = record.order};
}

void AddPrograms(const model::RecordTables& records, Catalog& catalog) {
  for (const auto& [key, record] : records.Of<model::Registration>()) {
    const size_t slash = key.name.find('/');
    Instance instance =
        InstanceOfRecord(key.name.substr(0, slash), key.name.substr(slash + 1), record);
    if (record.check) {
      const auto* const result = records.Find<model::CheckResult>(key);
      const bool has_run = result != nullptr && result->url == CheckedUrlOf(record);
      instance.problem = has_run ? result->error : "no manager has run its health check yet";
    }
    catalog[instance.service].push_back(instance);
  }
}

void AddContainers(const model::ClusterView& view, Catalog& catalog) {
  for (const auto& [key, report] : view.records().Of<model::ForeignReport>()) {
    for (const model::ContainerInstance& one : report.instances) {
      Instance instance = InstanceOfRecord(one.service, one.id, one.registration);
      instance.source = Source::kContainer;
      instance.host = key.scope;
      instance.problem = view.IsLive(key.scope) ? one.problem : "its host is lost";
      catalog[one.service].push_back(std::move(instance));
    }
  }
}

}  // namespace

std::string Address::ToString() const { return port ? absl::StrCat(ip, ":", *port) : ip; }

const char* SourceName(Source source) {
  constexpr const char* kNames[] = {"application", "container", "program"};
  return kNames[static_cast<size_t>(source)];
}

std::string ToJson(const Instance& instance) {
  return JsonObject()
      .Text("service", instance.service)
      .Text("id", instance.id)
      .Text("source", SourceName(instance.source))
      .SomeText("application", instance.owner ? instance.owner->app.str() : "")
      .SomeText("host", instance.host.value_or(""))
      .Text("address", instance.address.ip)
      .SomeInt("port", instance.address.port.value_or(0))
      .Text("protocol", instance.protocol)
      .SomeText("published", instance.published ? instance.published->ToString() : "")
      .Raw("tags", model::EncodeText(instance.tags))
      .Raw("meta", model::EncodeText(instance.meta))
      .Bool("healthy", !instance.problem)
      .SomeText("problem", instance.problem.value_or(""))
      .Bool("leader", instance.leader)
      .Done();
}

Catalog CatalogOf(const model::ClusterView& view,
                  const std::function<bool(const model::Allocation&)>& includes) {
  Catalog catalog;
  for (const auto& [id, task] : view.tasks()) {
    if (!task.allocation || task.allocation->is_job() || task.allocation->stopped) continue;
    if (!task.status || task.status->phase == model::Phase::kComplete) continue;
    if (includes && !includes(*task.allocation)) continue;
    const auto host = view.hosts().find(id.host);
    if (host == view.hosts().end() || !host->second.info) continue;
    const Instance instance = InstanceOfTask(host->second, task);
    if (!instance.address.ip.empty()) catalog[instance.service].push_back(instance);
  }
  AddPrograms(view.records(), catalog);
  AddContainers(view, catalog);
  for (auto& [service, instances] : catalog) {
    absl::c_stable_sort(instances, [](const Instance& a, const Instance& b) {
      return std::tie(a.order, a.id) < std::tie(b.order, b.id);
    });
    const auto oldest = absl::c_find_if(instances, [](const auto& one) { return !one.problem; });
    if (oldest != instances.end()) oldest->leader = true;
  }
  return catalog;
}

absl::StatusOr<Selector> Selector::Parse(std::string text) {
  absl::AsciiStrToLower(&text);
  text = std::string(absl::StripSuffix(absl::StripSuffix(text, "."), ".service.keelson"));
  const size_t dot = text.rfind('.');
  Selector selector{text.substr(dot + 1)};
  if (dot != std::string::npos) selector.tag = text.substr(0, dot);
  if (const auto fault = registration::FaultOfService(selector.service))
    return absl::InvalidArgumentError(absl::StrCat("'", text, "' names no service: ", *fault));
  return selector;
}

bool Selector::Matches(const Instance& instance) const {
  const auto is_tag = [this](const std::string& one) { return absl::EqualsIgnoreCase(one, *tag); };
  return instance.service == service &&
         (!tag || (tag == "leader" ? instance.leader : absl::c_any_of(instance.tags, is_tag)));
}

std::vector<Instance> HealthyInstances(const Catalog& catalog, const Selector& selector) {
  const auto found = catalog.find(selector.service);
  std::vector<Instance> instances;
  if (found != catalog.end()) instances = found->second;
  std::erase_if(instances, [&](const auto& one) { return one.problem || !selector.Matches(one); });
  return instances;
}

}  // namespace keelson::registry
