#include "base/yaml.h"

#include <yaml.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/json_value.h"
#include "base/view.h"
#include "base/yaml_scalar.h"

namespace keelson {
namespace {

using Kind = YamlNode::Kind;

// No file may exhaust the stack or the memory, whatever its aliases expand to.
constexpr size_t kMaxDepth = 48;
constexpr size_t kMaxNodes = 200'000;
constexpr size_t kMaxBytes = size_t{64} << 20;

constexpr std::string_view kOwnTags = "tag:yaml.org,2002:";

absl::Status BadLine(int line, const std::string& what) {
  return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", what));
}

std::string TextOf(const yaml_char_t* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

// A node as it stands in the text. An alias is the number of its node once more.
struct Written {
  enum class Shape { kScalar, kList, kMap };
  Shape shape = Shape::kScalar;
  bool plain = false;  // a scalar without quotes
  bool whole = true;   // its end was read
  bool has_anchor = false;
  std::string text = {};
  std::string tag = {};
  int line = 0;
  std::vector<size_t> inner = {};  // of a map: names and values in turn
};

// Takes the parser's events and keeps the documents as they are written.
class Composer {
 public:
  absl::Status Take(const yaml_event_t& event) {
    const int line = static_cast<int>(event.start_mark.line) + 1;
    switch (event.type) {
      case YAML_ALIAS_EVENT:
        return TakeAlias(TextOf(event.data.alias.anchor), line);
      case YAML_SCALAR_EVENT: {
        const auto& scalar = event.data.scalar;
        Written node{.plain = scalar.style == YAML_PLAIN_SCALAR_STYLE, .line = line};
        node.text.assign(reinterpret_cast<const char*>(scalar.value), scalar.length);
        node.tag = TextOf(scalar.tag);
        return Add(std::move(node), TextOf(scalar.anchor)).status();
      }
      case YAML_SEQUENCE_START_EVENT:
        return Open(Written::Shape::kList, TextOf(event.data.sequence_start.tag),
                    TextOf(event.data.sequence_start.anchor), line);
      case YAML_MAPPING_START_EVENT:
        return Open(Written::Shape::kMap, TextOf(event.data.mapping_start.tag),
                    TextOf(event.data.mapping_start.anchor), line);
      case YAML_SEQUENCE_END_EVENT:
      case YAML_MAPPING_END_EVENT:
        nodes_[open_.back()].whole = true;
        open_.pop_back();
        return absl::OkStatus();
      case YAML_DOCUMENT_START_EVENT:
        anchors_.clear();
        return absl::OkStatus();
      default:
        return absl::OkStatus();
    }
  }

  const std::vector<Written>& nodes() const { return nodes_; }
  // The numbers of the documents' own nodes.
  const std::vector<size_t>& documents() const { return documents_; }

 private:
  void Place(size_t number) {
    (open_.empty() ? documents_ : nodes_[open_.back()].inner).push_back(number);
  }

  absl::StatusOr<size_t> Add(Written node, const std::string& anchor) {
    if (nodes_.size() >= kMaxNodes) return BadLine(node.line, "the file has too many values");
    const size_t number = nodes_.size();
    node.has_anchor = !anchor.empty();
    nodes_.push_back(std::move(node));
    if (!anchor.empty()) anchors_[anchor] = number;
    Place(number);
    return number;
  }

  absl::Status Open(Written::Shape shape, std::string tag, const std::string& anchor, int line) {
    if (open_.size() >= kMaxDepth) return BadLine(line, "the file is nested too deep");
    const auto number =
        Add({.shape = shape, .whole = false, .tag = std::move(tag), .line = line}, anchor);
    if (!number.ok()) return number.status();
    open_.push_back(*number);
    return absl::OkStatus();
  }

  absl::Status TakeAlias(const std::string& name, int line) {
    const auto found = anchors_.find(name);
    if (found == anchors_.end()) {
      return BadLine(line, absl::StrCat("there is no anchor &", name, " above this *", name));
    }
    if (!nodes_[found->second].whole) {
      return BadLine(line, absl::StrCat("*", name, " is a part of itself"));
    }
    Place(found->second);
    return absl::OkStatus();
  }

  std::vector<Written> nodes_;
  std::vector<size_t> open_;  // the lists and maps whose end is not read yet
  std::vector<size_t> documents_;
  std::map<std::string, size_t> anchors_;
};

// Makes the tree: puts in what aliases and merges lead to.
class Expander {
 public:
  Expander(const std::vector<Written>& nodes, int file) : nodes_(nodes), file_(file) {}

  absl::StatusOr<YamlNode> Expand(size_t number, size_t depth = 0) {
    const Written& written = nodes_[number];
    bytes_ += written.text.size();
    if (++count_ > kMaxNodes || bytes_ > kMaxBytes || depth > kMaxDepth) {
      return BadLine(written.line, "the file is too large after its aliases are expanded");
    }
    YamlNode node{.file = file_, .line = written.line, .has_anchor = written.has_anchor};
    absl::Status status = absl::OkStatus();
    if (written.shape == Written::Shape::kScalar) {
      status = TakeScalar(written, &node);
    } else {
      TakeTag(written, &node);
      status = written.shape == Written::Shape::kList ? TakeList(written, depth, &node)
                                                      : TakeMap(written, depth, &node);
    }
    if (!status.ok()) return status;
    return node;
  }

 private:
  // A name of a member, with where it stands.
  struct Name {
    std::string text;
    int line;
  };

  static void TakeTag(const Written& written, YamlNode* node) {
    const bool own = written.tag == "!" || written.tag.starts_with(kOwnTags);
    if (!own) node->tag = written.tag;
  }

  static absl::Status TakeScalar(const Written& written, YamlNode* node) {
    node->text = written.text;
    node->kind = written.plain && written.tag != "!" ? KindOfPlain(written.text) : Kind::kText;
    TakeTag(written, node);
    if (!written.tag.starts_with(kOwnTags)) return absl::OkStatus();
    // "!!str 80", "!!int '80'": the tag says what it is.
    const std::string type = written.tag.substr(kOwnTags.size());
    const Kind kind = KindOfPlain(written.text);
    const bool fits = type == "int"     ? kind == Kind::kInt
                      : type == "float" ? kind == Kind::kInt || kind == Kind::kFloat
                      : type == "bool"  ? kind == Kind::kBool
                      : type == "null"  ? kind == Kind::kNull
                                        : true;
    if (!fits) return BadLine(written.line, absl::StrCat(written.text, " is no ", type));
    const bool typed = type == "int" || type == "float" || type == "bool" || type == "null";
    node->kind = typed ? kind : Kind::kText;
    return absl::OkStatus();
  }

  absl::Status TakeList(const Written& written, size_t depth, YamlNode* node) {
    node->kind = Kind::kList;
    for (const size_t number : written.inner) {
      auto item = Expand(number, depth + 1);
      if (!item.ok()) return item.status();
      node->items.push_back(*std::move(item));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<Name> NameOf(size_t number) const {
    const Written& name = nodes_[number];
    if (name.shape != Written::Shape::kScalar) {
      return BadLine(name.line, "the name before a colon must be a text");
    }
    if (name.plain && name.text.empty()) {
      return BadLine(name.line, "there is no name before the colon");
    }
    return Name{name.text, name.line};
  }

  bool IsMerge(size_t number) const { return nodes_[number].plain && nodes_[number].text == "<<"; }

  // Members that are written go before those that are merged, wherever they stand.
  absl::Status TakeMap(const Written& written, size_t depth, YamlNode* node) {
    node->kind = Kind::kMap;
    std::map<std::string, int> lines;
    for (size_t i = 0; i < written.inner.size(); i += 2) {
      const auto name = NameOf(written.inner[i]);
      if (!name.ok()) return name.status();
      const auto [first, added] = lines.emplace(name->text, name->line);
      if (added) continue;
      return BadLine(
          name->line,
          absl::StrCat("\"", name->text, "\" is a duplicate of the key in line ", first->second,
                       name->text == "<<" ? "; write <<: [*one, *other]" : ""));
    }
    std::set<std::string> merged;
    for (size_t i = 0; i < written.inner.size(); i += 2) {
      auto value = Expand(written.inner[i + 1], depth + 1);
      if (!value.ok()) return value.status();
      if (IsMerge(written.inner[i])) {
        auto status = Merge(*std::move(value), lines, &merged, node);
        if (!status.ok()) return status;
        continue;
      }
      value->line = nodes_[written.inner[i]].line;
      node->members.emplace_back(nodes_[written.inner[i]].text, *std::move(value));
    }
    return absl::OkStatus();
  }

  // Of several maps that are merged the first goes before the next.
  static absl::Status Merge(YamlNode value, const std::map<std::string, int>& written,
                            std::set<std::string>* merged, YamlNode* node) {
    if (!value.is_list()) {
      const int line = value.line;
      YamlNode list{.kind = Kind::kList, .line = line};
      list.items.push_back(std::move(value));
      value = std::move(list);
    }
    for (YamlNode& map : value.items) {
      if (!map.is_map()) return BadLine(value.line, "<< takes a map, or a list of maps");
      for (auto& [name, member] : map.members) {
        if (written.count(name) > 0 || !merged->insert(name).second) continue;
        node->members.emplace_back(name, std::move(member));
      }
    }
    return absl::OkStatus();
  }

  const std::vector<Written>& nodes_;
  const int file_;
  size_t count_ = 0;
  size_t bytes_ = 0;
};

std::string_view LineAt(std::string_view text, size_t line) {
  for (; line > 0; --line) {
    const size_t end = text.find('\n');
    if (end == std::string_view::npos) return {};
    text.remove_prefix(end + 1);
  }
  return text.substr(0, text.find('\n'));
}

bool IsIndentedByTab(std::string_view line) {
  return line.substr(0, line.find_first_not_of(" \t")).find('\t') != std::string_view::npos;
}

// What the parser says, and what has most often led to it.
std::string Explained(std::string_view problem) {
  struct Cause {
    std::string_view problem;
    std::string_view text;
  };
  constexpr Cause kCauses[] = {
      {"mapping values are not allowed in this context",
       "unexpected colon: put the value in quotes, or indent the line as those around it"},
      {"did not find expected key", "this line does not match the indentation of those above"},
      {"did not find expected '-' indicator",
       "this line does not match the indentation of the list above"},
      {"could not find expected ':'", "a colon is missing after the name"},
      {"found character that cannot start any token",
       "a value that begins with this character needs quotes"},
      {"found unexpected end of stream", "a quote is not closed"},
  };
  for (const Cause& cause : kCauses) {
    if (problem == cause.problem) return std::string(cause.text);
  }
  return std::string(problem);
}

// JSON escapes a character beyond U+FFFF as two surrogates, which libyaml refuses. Returns a JSON
// text with these characters unescaped, and nothing for a text that needs no change.
std::optional<std::string> WithoutSurrogatePairs(std::string_view text) {
  if (text.find("\\ud") == text.npos && text.find("\\uD") == text.npos) return std::nullopt;
  if (!ParseJson(text).ok()) return std::nullopt;
  constexpr size_t kPairBytes = 12;
  std::string plain;
  while (!text.empty()) {
    const bool pair = (text.starts_with("\\ud") || text.starts_with("\\uD")) && text[3] >= '8';
    const std::string part(text.substr(0, pair ? kPairBytes : text[0] == '\\' ? 2 : 1));
    plain += pair ? ParseJson('"' + part + '"').value().text : part;
    text.remove_prefix(part.size());
  }
  return plain;
}

class Parser {
 public:
  explicit Parser(std::string_view text) : text_(text) {
    ready_ = yaml_parser_initialize(&parser_) != 0;
    if (!ready_) return;
    yaml_parser_set_encoding(&parser_, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text.data()),
                                 text.size());
  }
  ~Parser() {
    if (ready_) yaml_parser_delete(&parser_);
  }
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;

  absl::Status Run(Composer* composer) {
    if (!ready_) return absl::ResourceExhaustedError("no memory");
    while (true) {
      yaml_event_t event;
      if (yaml_parser_parse(&parser_, &event) == 0) return Failure();
      const bool last = event.type == YAML_STREAM_END_EVENT;
      const absl::Status status = composer->Take(event);
      yaml_event_delete(&event);
      if (last || !status.ok()) return status;
    }
  }

 private:
  absl::Status Failure() const {
    const size_t line = parser_.problem_mark.line;
    for (const size_t suspect : {line, parser_.context_mark.line, line > 0 ? line - 1 : 0}) {
      if (IsIndentedByTab(LineAt(text_, suspect))) {
        return BadLine(static_cast<int>(suspect) + 1,
                       "a tab in the indentation; YAML requires spaces");
      }
    }
    if (LineAt(text_, line).starts_with("```")) {
      return BadLine(static_cast<int>(line) + 1,
                     "this line is Markdown; keep only the text between the ```");
    }
    const std::string_view problem = parser_.problem == nullptr ? "not YAML" : parser_.problem;
    return BadLine(static_cast<int>(line) + 1, Explained(problem));
  }

  const std::string_view text_;
  yaml_parser_t parser_;
  bool ready_;
};

}  // namespace

const YamlNode* YamlNode::Find(std::string_view name) const {
  for (const auto& [member, value] : members) {
    if (member == name) return &value;
  }
  return nullptr;
}

YamlNode* YamlNode::Find(std::string_view name) {
  return const_cast<YamlNode*>(std::as_const(*this).Find(name));
}

YamlNode& YamlNode::Set(std::string_view name, YamlNode value) {
  if (YamlNode* const found = Find(name)) return *found = std::move(value);
  return members.emplace_back(std::string(name), std::move(value)).second;
}

void YamlNode::Remove(std::string_view name) {
  std::erase_if(members, [name](const auto& member) { return member.first == name; });
}

std::string YamlNode::TextOf(std::string_view name) const {
  const YamlNode* const found = Find(name);
  return found != nullptr && found->is_text() ? found->text : "";
}

size_t CountNodes(const YamlNode& node) {
  size_t count = 1;
  for (const YamlNode& item : node.items) count += CountNodes(item);
  for (const auto& [name, member] : node.members) count += CountNodes(member);
  return count;
}

absl::StatusOr<std::vector<YamlNode>> ReadYaml(std::string_view text, int file) {
  const std::optional<std::string> json = WithoutSurrogatePairs(text);
  if (json) text = *json;
  Composer composer;
  if (auto status = Parser(text).Run(&composer); !status.ok()) return status;
  Expander expander(composer.nodes(), file);
  std::vector<YamlNode> documents;
  for (const size_t number : composer.documents()) {
    auto document = expander.Expand(number);
    if (!document.ok()) return document.status();
    documents.push_back(*std::move(document));
  }
  return documents;
}

}  // namespace keelson
