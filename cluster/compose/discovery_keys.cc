#include "cluster/compose/discovery_keys.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/try.h"
#include "cluster/compose/templated_config.h"
#include "cluster/model/codec.h"
#include "cluster/model/ids.h"
#include "proto/keelson/registration.h"

namespace keelson::compose {
namespace {

struct KeyedService {
  const std::string& app;
  const std::string& name;
  const JsonValue& written;   // As the project's model has it.
  const JsonValue& services;  // All of the application.
  JsonValue& spec;
};

absl::Status StatusOfFault(const registration::Fault& fault) {
  return fault ? absl::InvalidArgumentError(*fault) : absl::OkStatus();
}

// A single entry needs no list. An entry that is no scalar is empty.
std::vector<std::string> EntriesOf(const JsonValue* value) {
  std::vector<std::string> entries;
  if (value == nullptr || value->is_null()) return entries;
  for (const JsonValue& item : value->is_array() ? value->items : std::vector{*value})
    entries.emplace_back(absl::StripAsciiWhitespace(item.text));
  return entries;
}

absl::Status ReadListing(const JsonValue& given, const KeyedService& service) {
  const JsonValue value = given.is_text() ? JsonValue::Object({{"name", given}}) : given;
  KEELSON_TRY(StatusOfFault(registration::FaultOfFields(value, {"name", "port", "tags", "meta"})));
  model::ListingSpec listing{.tags = EntriesOf(value.Find("tags"))};
  if (const JsonValue* const name = value.Find("name")) {
    listing.name = absl::AsciiStrToLower(name->text);
    KEELSON_TRY(StatusOfFault(registration::FaultOfService(*listing.name)));
  }
  if (const JsonValue* const port = value.Find("port")) {
    if (!absl::SimpleAtoi(port->text, &listing.port.emplace()) || listing.port < 1 ||
        listing.port > 65535)
      return StatusOfFault("port must be a number from 1 to 65535");
  }
  if (const JsonValue* const meta = value.Find("meta"); meta != nullptr && !meta->is_object())
    return StatusOfFault("meta must be a mapping");
  for (const auto& [name, item] : value.MembersOf("meta")) {
    if (item.is_array() || item.is_object())
      return StatusOfFault("meta." + name + " must be a text");
    listing.meta[name] = item.text;
  }
  return StatusOfFault(
      registration::FaultOfTagsAndMeta(service.spec.Set("listing", model::Encode(listing))));
}

absl::Status ReadExternalLinks(const JsonValue& value, const KeyedService& service) {
  if (service.spec.MembersOf("networks").empty())
    return StatusOfFault("a service with a network_mode does not use the cluster's DNS");
  std::map<std::string, std::string> links;
  for (const std::string& entry : EntriesOf(&value)) {
    const std::vector<std::string> sides = absl::StrSplit(absl::AsciiStrToLower(entry), ':');
    const std::string name(absl::StripSuffix(sides[0], ".service.keelson"));
    const std::string& alias = sides.size() == 2 ? sides[1] : name;
    if (sides.size() > 2 || !registration::IsWord(name, 200, "-_.") ||
        !registration::IsWord(alias, 200, "-_."))
      return StatusOfFault("an entry is SERVICE or SERVICE:ALIAS, such as orders-db:db");
    if (service.services.Find(alias) != nullptr || !links.emplace(alias, name).second)
      return StatusOfFault(alias + " is already the name of a service or a link");
  }
  service.spec.Set("registry_links", model::Encode(links));
  return absl::OkStatus();
}

std::set<model::PortId> DeclaredPortsOf(const JsonValue& spec) {
  std::set<model::PortId> ports;
  for (const JsonValue& port : spec.ItemsOf("ports"))
    ports.insert({port.IntOf("target"), port.TextOf("protocol", "tcp")});
  for (const std::string& text : EntriesOf(spec.Find("expose"))) {
    if (const auto port = model::PortId::Parse(absl::StrContains(text, '/') ? text : text + "/tcp"))
      ports.insert(*port);
  }
  return ports;
}

// The address in each variable is the alias, which stays valid when the other service moves.
absl::Status AddLinkVariables(const JsonValue& /*value*/, const KeyedService& service) {
  if (service.written.ItemsOf("links").empty()) return StatusOfFault("the service has no links");
  if (service.spec.Find("environment") == nullptr)
    service.spec.Set("environment", JsonValue::Object());
  JsonValue& environment = *service.spec.Find("environment");
  for (const std::string& link : service.written.TextsOf("links")) {
    const std::vector<std::string> sides = absl::StrSplit(link, ':');
    const JsonValue* const target = service.services.Find(sides.front());
    if (target == nullptr || DeclaredPortsOf(*target).empty())
      return StatusOfFault(sides.front() + " must name its ports in `expose` or `ports`");
    const std::string& alias = sides.back();
    const auto add = [&](const std::string& suffix, const std::string& text) {
      const std::string name =
          absl::StrReplaceAll(absl::AsciiStrToUpper(alias), {{"-", "_"}}) + suffix;
      if (environment.Find(name) == nullptr) environment.Set(name, JsonValue::Text(text));
    };
    add("_NAME", absl::StrCat("/", service.app, "-", service.name, "/", alias));
    for (const model::PortId& port : DeclaredPortsOf(*target)) {
      const std::string own =
          absl::StrCat("_PORT_", port.number, "_", absl::AsciiStrToUpper(port.protocol));
      for (const std::string& suffix : {std::string("_PORT"), own})
        add(suffix, absl::StrCat(port.protocol, "://", alias, ":", port.number));
      add(own + "_ADDR", alias);
      add(own + "_PORT", absl::StrCat(port.number));
      add(own + "_PROTO", port.protocol);
    }
    for (const auto& [name, value] : target->MembersOf("environment"))
      add("_ENV_" + name, value.text);
  }
  return absl::OkStatus();
}

// Whether `from` can be placed only after the service.
bool WaitsFor(const KeyedService& service, const std::string& from, std::set<std::string>& seen) {
  const std::string name(absl::StripPrefix(from, service.app + "/"));
  const JsonValue* const other = service.services.Find(name);
  if (name == service.name) return true;
  if (other == nullptr || !seen.insert(name).second) return false;
  const JsonValue* const rules = other->Find("x-placement");
  std::vector<std::string> next = EntriesOf(rules != nullptr ? rules->Find("with") : nullptr);
  for (const auto& [dependency, how] : other->MembersOf("depends_on")) next.push_back(dependency);
  return absl::c_any_of(next, [&](const auto& one) { return WaitsFor(service, one, seen); });
}

absl::Status ReadNeighbours(const JsonValue& value, const KeyedService& service) {
  KEELSON_TRY(StatusOfFault(registration::FaultOfFields(value, {"with", "apart"})));
  const model::NeighbourSpec rules{EntriesOf(value.Find("with")), EntriesOf(value.Find("apart"))};
  for (const auto* const list : {&rules.with, &rules.apart}) {
    for (const std::string& entry : *list) {
      if (!registration::IsWord(entry, 200, list == &rules.with ? "-_./" : "-_./*?") ||
          absl::c_count(entry, '/') > 1)
        return StatusOfFault(
            "an entry is SERVICE or APPLICATION/SERVICE; only `apart` takes * and ?");
      if (entry.find_first_of("/*?") == std::string::npos &&
          service.services.Find(entry) == nullptr)
        return StatusOfFault(absl::StrCat("no service ", entry,
                                          " is enabled here; write APPLICATION/", entry,
                                          " for that of another application"));
    }
  }
  const JsonValue* const deploy = service.spec.Find("deploy");
  for (const std::string& entry : rules.with) {
    if (deploy != nullptr && deploy->TextOf("mode").starts_with("global"))
      return StatusOfFault("a global service cannot have `with`");
    if (std::set<std::string> seen; WaitsFor(service, entry, seen))
      return StatusOfFault(absl::StrCat(
          entry, " and ", service.name,
          " would wait for each other; give `with` only to the one that starts later"));
  }
  service.spec.Set("neighbours", model::Encode(rules));
  return absl::OkStatus();
}

absl::Status MakeCreateOnly(const JsonValue& /*value*/, const KeyedService& service) {
  for (const char* key :
       {"ports", "routes", "schedule", "healthcheck", "pre_start", "post_start"}) {
    if (service.spec.Find(key) != nullptr)
      return StatusOfFault(absl::StrCat("a container that never starts cannot have ", key));
  }
  // The engine creates no container without a command, and an image of data may have none.
  if (service.spec.Find("command") == nullptr)
    service.spec.Set("command", JsonValue::Texts({"true"}));
  service.spec.Set("create_only", JsonValue::Bool(true));
  return absl::OkStatus();
}

constexpr std::pair<const char*, absl::Status (*)(const JsonValue&, const KeyedService&)>
    kDiscoveryKeys[] = {{"x-service", ReadListing},
                        {"x-external-links", ReadExternalLinks},
                        {"x-link-variables", AddLinkVariables},
                        {"x-placement", ReadNeighbours},
                        {"x-create-only", MakeCreateOnly}};

}  // namespace

std::vector<std::string> PackDiscoveryKeys(const Project& project, Files& files,
                                           JsonValue* document) {
  std::vector<std::string> problems;
  const auto report = [&](const std::string& path, const absl::Status& status) {
    if (!status.ok())
      problems.push_back(absl::StrCat(project.Where(path), path, ": ", status.message()));
  };
  const JsonValue services = *document->Find("services");
  for (auto& [name, spec] : document->Find("services")->members) {
    const JsonValue& written = *project.model.Find("services")->Find(name);
    for (const auto& [key, read] : kDiscoveryKeys) {
      const JsonValue* const value = written.Find(key);
      spec.Remove(key);
      const bool is_off =
          value == nullptr || value->is_null() ||
          ((read == AddLinkVariables || read == MakeCreateOnly) && value->text == "false");
      if (!is_off)
        report(absl::StrCat("services.", name, ".", key),
               read(*value, {project.name, name, written, services, spec}));
    }
    for (const JsonValue& use : written.ItemsOf("configs")) {
      if (TemplateOptionsOf(project, use.TextOf("source")) == nullptr) continue;
      report("configs." + use.TextOf("source") + ".x-template",
             AddTemplatedConfig(project, files, use, &spec));
    }
  }
  return problems;
}

}  // namespace keelson::compose
