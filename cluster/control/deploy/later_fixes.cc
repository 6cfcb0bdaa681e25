#include "cluster/control/deploy/later_fixes.h"

#include <memory>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/json_value.h"
#include "cluster/model/compose_feature.h"

namespace keelson::control {
namespace {

using model::ServiceSpec;

// A part of a service that the loader of release d3e5289 did not produce.
struct LaterFix {
  const char* text;
  // Takes the part back, unless `stored` shows that the service has got the correction.
  void (*hold_back)(const ServiceSpec& stored, ServiceSpec* spec);
};

// That release stored a text under these keys as it was, and read it as if the key were absent.
template <typename Value>
void KeepText(const char* key, Value ServiceSpec::*field, const ServiceSpec& stored,
              ServiceSpec* spec) {
  if (stored.origin.object == nullptr || spec->origin.object == nullptr) return;
  const JsonValue* const text = stored.origin.object->Find(key);
  if (text == nullptr || !text->is_text() || spec->origin.object->Find(key) == nullptr) return;
  JsonValue origin = *spec->origin.object;
  origin.Set(key, *text);
  spec->origin.object = std::make_shared<const JsonValue>(std::move(origin));
  spec->*field = stored.*field;
}

constexpr LaterFix kLaterFixes[] = {
    {"`x-proxy-protocol` takes effect",
     [](const ServiceSpec& stored, ServiceSpec* spec) {
       KeepText("x-proxy-protocol", &ServiceSpec::proxy_protocol, stored, spec);
     }},
    {"`x-tolerations` takes effect",
     [](const ServiceSpec& stored, ServiceSpec* spec) {
       KeepText("x-tolerations", &ServiceSpec::tolerations, stored, spec);
     }},
    {"`interface_name` takes effect",
     [](const ServiceSpec& stored, ServiceSpec* spec) {
       const auto is_named = [](const auto& one) { return !one.second.interface_name.empty(); };
       if (absl::c_any_of(stored.networks, is_named)) return;
       for (auto& [name, attachment] : spec->networks) attachment.interface_name.clear();
     }},
    {"`links` work with `network_mode: bridge`",
     [](const ServiceSpec& stored, ServiceSpec* spec) {
       if (spec->network_mode.name == "bridge" && stored.networks.empty()) spec->networks.clear();
     }},
    {"a variable without a value removes that of the image",
     [](const ServiceSpec& stored, ServiceSpec* spec) {
       if (stored.process.unset_environment.empty()) spec->process.unset_environment.clear();
     }},
    // Compose, too, keeps the names of existing containers, with and without the flag.
    {"`--compatibility` decides between hyphens and underscores in the names of containers",
     [](const ServiceSpec& stored, ServiceSpec* spec) {
       spec->underscore_names = stored.underscore_names;
     }},
};

}  // namespace

std::vector<std::string> HoldBackLaterFixes(const ServiceSpec& stored, ServiceSpec* spec) {
  std::vector<std::string> texts;
  for (const LaterFix& fix : kLaterFixes) {
    const ServiceSpec before = *spec;
    fix.hold_back(stored, spec);
    if (*spec != before) texts.emplace_back(fix.text);
  }
  return texts;
}

std::optional<std::string> HostWithOlderAgent(const model::ClusterView& view) {
  for (const auto& [name, host] : view.hosts()) {
    if (host.live && host.info && !host.info->features.contains(model::kComposeLifecycleFeature))
      return name;
  }
  return std::nullopt;
}

}  // namespace keelson::control
