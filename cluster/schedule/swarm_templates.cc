#include "cluster/schedule/swarm_templates.h"

#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "cluster/model/digest.h"

namespace keelson::schedule {
namespace {

using TemplateValues = std::map<std::string, std::string>;  // By action.

// The fields are those of SwarmKit's template/context.go.
TemplateValues TemplateValuesOf(const model::Allocation& allocation,
                                const model::EngineFacts& engine) {
  constexpr size_t kIdBytes = 12;
  const std::string& stack = allocation.app().str();
  const std::string service = absl::StrCat(stack, "_", allocation.service());
  const std::string slot =
      allocation.slot.is_global() ? allocation.host : absl::StrCat(allocation.slot.number);
  const std::string task = model::HexDigest(allocation.id.str(), kIdBytes);
  return {{".Service.ID", model::HexDigest(allocation.slot.service.ToString(), kIdBytes)},
          {".Service.Name", service},
          {R"(index .Service.Labels "com.docker.stack.namespace")", stack},
          {".Node.ID", allocation.host},
          {".Node.Hostname", allocation.host},
          {".Node.Platform.Architecture", engine.architecture},
          {".Node.Platform.OS", engine.os},
          {".Task.ID", task},
          {".Task.Name", absl::StrCat(service, ".", slot, ".", task)},
          {".Task.Slot", slot}};
}

struct TemplateAction {
  size_t size = 0;  // With its braces.
  std::optional<std::string> value = {};
};

// REQUIRES: `text` begins with two opening braces.
TemplateAction ReadAction(std::string_view text, const TemplateValues& values) {
  constexpr size_t kNone = std::string_view::npos;
  const size_t first = text.find_first_not_of(" \t", 2);
  // Quoted text may have closing braces.
  const bool is_quoted = first != kNone && (text[first] == '"' || text[first] == '`');
  const size_t quote = is_quoted ? text.find(text[first], first + 1) : first;
  const size_t end = text.find("}}", quote);
  if (end == kNone) return {text.size()};
  const std::string action(absl::StripAsciiWhitespace(ToAbsl(text.substr(2, end - 2))));
  if (is_quoted && action.size() == quote - first + 1 &&
      (action[0] == '`' || action.find('\\') == kNone))
    return {end + 2, action.substr(1, action.size() - 2)};
  const auto found = values.find(action);
  return {end + 2, found != values.end() ? std::optional(found->second) : std::nullopt};
}

struct Expansion {
  std::string text = {};
  std::optional<std::string> first_unknown = {};
};

Expansion ExpandText(std::string_view text, const TemplateValues& values) {
  Expansion result;
  for (size_t at = text.find("{{"); at != std::string_view::npos; at = text.find("{{")) {
    const TemplateAction action = ReadAction(text.substr(at), values);
    const std::string written(text.substr(at, action.size));
    if (!action.value && !result.first_unknown) result.first_unknown = written;
    result.text.append(text.substr(0, at)).append(action.value.value_or(written));
    text.remove_prefix(at + action.size);
  }
  result.text.append(text);
  return result;
}

}  // namespace

bool HasSwarmPlaceholder(std::string_view text) {
  const size_t open = text.find("{{");
  for (const char* const object : {".Task.", ".Service.", ".Node."}) {
    if (text.find(object, open) != std::string_view::npos) return true;
  }
  return false;
}

std::optional<std::string> UnknownTemplateIn(std::string_view text) {
  return ExpandText(text, TemplateValuesOf({}, {})).first_unknown;
}

void ExpandTemplates(const model::ClusterView& cluster, model::Allocation* allocation) {
  if (!FollowsSwarm(*allocation->spec)) return;
  model::EngineFacts engine;
  if (const auto host = cluster.hosts().find(allocation->host);
      host != cluster.hosts().end() && host->second.info)
    engine = host->second.info->engine.value_or(engine);
  const TemplateValues values = TemplateValuesOf(*allocation, engine);
  model::ServiceSpec spec = *allocation->spec;
  spec.hostname = ExpandText(spec.hostname, values).text;
  for (auto& [name, value] : spec.process.environment) value = ExpandText(value, values).text;
  if (spec != *allocation->spec) allocation->spec = std::move(spec);
}

}  // namespace keelson::schedule
