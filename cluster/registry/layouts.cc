#include "cluster/registry/layouts.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/json.h"

namespace keelson::registry {
namespace {

std::string RegistratorValue(const Address& address) { return address.ToString(); }

// CoreDNS would let clients cache the record for five minutes.
std::string SkyDnsValue(const Address& address) {
  return JsonObject()
      .Text("host", address.ip)
      .SomeInt("port", address.port.value_or(0))
      .Int("ttl", 1)
      .Done();
}

std::string TargetGroupOf(const Instance& instance) {
  JsonObject labels;
  const auto add = [&labels](const std::string& name, const std::string& value) {
    labels.SomeText("__meta_keelson_" + absl::StrReplaceAll(name, {{"-", "_"}}), value);
  };
  add("service", instance.service);
  add("id", instance.id);
  add("source", SourceName(instance.source));
  add("host", instance.host.value_or(""));
  add("healthy", instance.problem ? "false" : "true");
  add("tags", absl::StrCat(",", absl::StrJoin(instance.tags, ","), ","));
  if (instance.published) add("published", instance.published->ToString());
  for (const auto& [name, value] : instance.meta) add("meta_" + name, value);
  return JsonObject()
      .Raw("targets", JsonArray().Raw(JsonString(instance.address.ToString())).Done())
      .Raw("labels", labels.Done())
      .Done();
}

}  // namespace

const Layout kLayouts[] = {
    {"registrator", "/services", &model::RegistrySetting::registrator, "/", RegistratorValue},
    {"skydns", "/skydns", &model::RegistrySetting::skydns, "/keelson/service/", SkyDnsValue}};

std::map<std::string, std::string> Layout::KeysOf(const Catalog& catalog,
                                                  const std::string& at) const {
  std::map<std::string, std::string> keys;
  for (const auto& [service, instances] : catalog) {
    for (const Instance& instance : instances) {
      // In SkyDNS's layout, the id is one label of the name that an SRV record points to.
      const std::string id = value_of == SkyDnsValue
                                 ? absl::StrReplaceAll(instance.id, {{".", "-"}, {":", "-"}})
                                 : instance.id;
      if (!instance.problem)
        keys[absl::StrCat(at, root, service, "/", id)] = value_of(instance.outside());
    }
  }
  return keys;
}

bool IsExportPrefix(const std::string& prefix) {
  if (!prefix.starts_with('/') || prefix.ends_with('/')) return false;
  return !(prefix + "/").starts_with(cluster_keys::kRoot) ||
         prefix.starts_with(absl::StrCat(kOwnExports, "/"));
}

std::string PrometheusTargets(const Catalog& catalog, const std::optional<Selector>& selector) {
  JsonArray groups;
  for (const auto& [service, instances] : catalog) {
    for (const Instance& one : instances) {
      if (one.address.port && one.protocol == "tcp" && (!selector || selector->Matches(one)))
        groups.Raw(TargetGroupOf(one));
    }
  }
  return groups.Done();
}

std::string InstancesJson(const Catalog& catalog, const std::optional<Selector>& selector) {
  JsonArray list;
  for (const auto& [service, instances] : catalog) {
    for (const Instance& one : instances) {
      if (!selector || selector->Matches(one)) list.Raw(ToJson(one));
    }
  }
  return JsonObject().Raw("instances", list.Done()).Done();
}

}  // namespace keelson::registry
