#include "cluster/compose/key_rules.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "cluster/compose/scalars.h"
#include "cluster/compose/short_forms.h"

namespace keelson::compose {
namespace {

Verdict Refused(std::string why) { return {Verdict::Fate::kRefused, std::move(why)}; }
Verdict NotApplied(std::string why) { return {Verdict::Fate::kNotApplied, std::move(why)}; }

bool IsCount(const std::string& text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
}

std::string ResolvedLocation(Form form, const Paths& paths, const std::string& written) {
  Node node = TextNode({}, written);
  if (!written.empty()) TakeScalar(form, paths, &node);
  return node.text;
}

// `pairs` is a map, or a list of NAME=LOCATION.
void ResolveLocations(Form form, const Paths& paths, Node* pairs) {
  if (pairs == nullptr) return;
  for (auto& [name, value] : pairs->members) {
    if (value.is_text()) value.text = ResolvedLocation(form, paths, value.text);
  }
  for (Node& item : pairs->items) {
    const size_t equals = item.text.find('=');
    if (equals == std::string::npos) continue;
    item.text = item.text.substr(0, equals + 1) +
                ResolvedLocation(form, paths, item.text.substr(equals + 1));
  }
}

}  // namespace

Verdict JudgeRestart(const Node& policy) {
  const std::string& text = policy.text;
  if (text.empty() || text == "no" || text == "always" || text == "unless-stopped") return {};
  if (text == "on-failure") return {};
  constexpr char kCounted[] = "on-failure:";
  if (absl::StartsWith(text, kCounted) && IsCount(text.substr(sizeof(kCounted) - 1))) return {};
  return Refused("use no, always, unless-stopped, on-failure or on-failure:TIMES");
}

Verdict JudgePullPolicy(const Node& policy) {
  constexpr const char* kKnown[] = {
      "", "always", "never", "missing", "build", "if_not_present", "refresh", "daily", "weekly"};
  const bool known = std::any_of(std::begin(kKnown), std::end(kKnown),
                                 [&policy](const char* one) { return policy.text == one; });
  if (known || absl::StartsWith(policy.text, "every_")) return {};
  return Refused("use always, missing, never, build, daily, weekly or every_TIME");
}

Verdict JudgeNetworkDriver(const Node& driver) {
  const std::string& text = driver.text;
  if (text.empty() || text == "bridge" || text == "overlay" || text == "default") return {};
  return Refused("only bridge and overlay are supported, and both span all hosts");
}

Verdict JudgeVolumeDriver(const Node& driver) {
  if (driver.text.empty() || driver.text == "local") return {};
  return Refused("only the driver local is supported; it can mount NFS through driver_opts");
}

Verdict JudgeMisplacedCopies(const Node& /*value*/) {
  return Refused("the volumes of an application are mirrored together; move it to the top level");
}

Verdict JudgeAddressDriver(const Node& driver) {
  if (driver.text.empty() || driver.text == "default") return {};
  return Refused("the cluster assigns the addresses; remove the driver");
}

Verdict JudgeForeignFile(const Node& external) {
  if (external.text == "false") return {};
  return Refused("external configs and secrets are not supported; use `file` or `environment`");
}

Verdict JudgeIpv6(const Node& enabled) {
  return enabled.text == "true" ? NotApplied("containers have IPv4 addresses") : Verdict{};
}

bool HasAnotherDriver(const Node& later, const Node& earlier) {
  const std::string now = later.TextOf("driver");
  const std::string before = earlier.TextOf("driver");
  return !now.empty() && !before.empty() && now != before;
}

void ArrangeMount(const Paths& paths, Node* mount) {
  if (Node* const target = mount->Find("target"); target != nullptr && target->is_text()) {
    target->text = CleanPath(target->text);
  }
  Node* const source = mount->Find("source");
  if (source != nullptr && mount->TextOf("type") == "bind") source->text = paths.Of(source->text);
}

void ArrangeResource(const Paths& /*paths*/, Node* resource) {
  Node* const external = resource->Find("external");
  if (external == nullptr || !external->is_map()) return;
  const std::string name = external->TextOf("name");
  *external = SwitchNode(*external, true);
  if (!name.empty() && resource->Find("name") == nullptr) {
    resource->Set("name", TextNode(*external, name));
  }
}

void ArrangeVolume(const Paths& paths, Node* volume) {
  ArrangeResource(paths, volume);
  Node* const options = volume->Find("driver_opts");
  if (options == nullptr || !options->is_map() || options->TextOf("o") != "bind") return;
  Node* const device = options->Find("device");
  if (device == nullptr || device->text.empty()) return;
  device->text = paths.Of(device->text);
  if (device->text[0] == '.') device->text = PathFrom(paths.project, device->text);
}

void ArrangeBuild(const Paths& paths, Node* build) {
  ResolveLocations(Form::kContext, paths, build->Find("additional_contexts"));
  ResolveLocations(Form::kPath, paths, build->Find("ssh"));
  for (const char* name : {"provenance", "sbom"}) {
    Node* const value = build->Find(name);
    if (value != nullptr && value->kind == Node::Kind::kBool) value->kind = Node::Kind::kText;
  }
}

}  // namespace keelson::compose
