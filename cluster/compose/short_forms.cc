#include "cluster/compose/short_forms.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace keelson::compose {
namespace {

LongForm OneText(const Node& brief, const char* name) {
  Node map = MapNode(brief);
  map.Set(name, TextNode(brief, brief.text));
  return {.nodes = {std::move(map)}};
}

std::string OrElse(const std::string& text, const std::string& fallback) {
  return text.empty() ? fallback : text;
}

// Numbers, too.
std::string ScalarOf(const Node& map, std::string_view name) {
  const Node* const found = map.Find(name);
  return found == nullptr ? "" : found->text;
}

}  // namespace

Node TextNode(const Node& like, std::string text) {
  return {.kind = Node::Kind::kText, .text = std::move(text), .file = like.file, .line = like.line};
}

Node SwitchNode(const Node& like, bool value) {
  return {.kind = Node::Kind::kBool,
          .text = value ? "true" : "false",
          .file = like.file,
          .line = like.line};
}

Node MapNode(const Node& like) {
  return {.kind = Node::Kind::kMap, .file = like.file, .line = like.line};
}

LongForm LongDevice(const Node& brief) {
  const std::vector<std::string> parts = absl::StrSplit(brief.text, ':');
  if (parts.size() > 3 || parts[0].empty()) {
    return {.error = "must be HOST_PATH[:CONTAINER_PATH[:PERMISSIONS]]"};
  }
  Node map = MapNode(brief);
  map.Set("source", TextNode(brief, parts[0]));
  map.Set("target", TextNode(brief, parts.size() > 1 ? OrElse(parts[1], parts[0]) : parts[0]));
  map.Set("permissions", TextNode(brief, parts.size() > 2 ? parts[2] : "rwm"));
  return {.nodes = {std::move(map)}};
}

LongForm LongBuild(const Node& brief) { return OneText(brief, "context"); }
LongForm LongExtends(const Node& brief) { return OneText(brief, "service"); }
LongForm LongFileUse(const Node& brief) { return OneText(brief, "source"); }
LongForm LongEnvFile(const Node& brief) { return OneText(brief, "path"); }

LongForm LongInclude(const Node& brief) {
  Node paths{.kind = Node::Kind::kList, .file = brief.file, .line = brief.line};
  paths.items.push_back(TextNode(brief, brief.text));
  Node map = MapNode(brief);
  map.Set("path", std::move(paths));
  return {.nodes = {std::move(map)}};
}

LongForm LongDependency(const Node& brief) {
  Node map = MapNode(brief);
  map.Set("condition", TextNode(brief, "service_started"));
  map.Set("required", SwitchNode(brief, true));
  return {.nodes = {std::move(map)}};
}

LongForm LongUlimit(const Node& brief) {
  Node map = MapNode(brief);
  Node limit = brief;
  limit.tag.clear();
  map.Set("soft", limit);
  map.Set("hard", limit);
  return {.nodes = {std::move(map)}};
}

LongForm LongGpus(const Node& brief) {
  if (brief.text != "all") return {.error = "must be all, or a list of devices"};
  return OneText(brief, "count");
}

std::string PortIdentity(const Node& port) {
  return absl::StrCat(OrElse(port.TextOf("host_ip"), "0.0.0.0"), ":", ScalarOf(port, "published"),
                      ":", ScalarOf(port, "target"), "/", OrElse(port.TextOf("protocol"), "tcp"));
}

std::string TargetIdentity(const Node& item) { return item.TextOf("target"); }
std::string PathIdentity(const Node& item) { return item.TextOf("path"); }
std::string SubnetIdentity(const Node& pool) { return pool.TextOf("subnet"); }
std::string TmpfsIdentity(const Node& mount) { return mount.text.substr(0, mount.text.find(':')); }

std::string ConfigIdentity(const Node& use) {
  return OrElse(use.TextOf("target"), "/" + use.TextOf("source"));
}

std::string SecretIdentity(const Node& use) {
  return OrElse(use.TextOf("target"), "/run/secrets/" + use.TextOf("source"));
}

}  // namespace keelson::compose
