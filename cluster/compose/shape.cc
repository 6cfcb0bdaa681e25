#include "cluster/compose/shape.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/nearest.h"
#include "cluster/compose/scalars.h"
#include "cluster/compose/short_forms.h"
#include "cluster/compose/words.h"

namespace keelson::compose {
namespace {

using Kind = Node::Kind;

Node ListNode(const Node& like) {
  return {.kind = Kind::kList, .file = like.file, .line = like.line};
}

Node NullNode(const Node& like) { return {.file = like.file, .line = like.line}; }

std::string Below(const std::string& path, const std::string& name) {
  return path.empty() ? name : absl::StrCat(path, ".", name);
}

std::string NameOf(const std::string& path) { return path.empty() ? "a compose file" : path; }

bool IsName(const std::string& name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
  });
}

class Shaper {
 public:
  Shaper(const Paths& paths, Expressions expressions, Findings* findings)
      : paths_(paths), expressions_(expressions), findings_(findings) {}

  void Value(const Key& key, const std::string& path, Node* node) {
    const std::string tag = node->tag;
    if (tag == kReset) {
      *node = NullNode(*node);
    } else if (!node->is_null()) {
      Given(key, path, node);
    }
    node->tag = tag == kReset || tag == kOverride ? tag : "";
  }

 private:
  bool IsExpression(const Node& node) const {
    return expressions_ == Expressions::kKept && node.text.find('$') != std::string::npos;
  }

  void Given(const Key& key, const std::string& path, Node* node) {
    if (IsExpression(*node) && key.form != Form::kList) return;
    switch (key.form) {
      case Form::kWords:
      case Form::kTest:
        return Command(key, path, node);
      case Form::kTexts:
      case Form::kPaths:
        return Texts(key, path, node);
      case Form::kPairs:
      case Form::kVariables:
        return Pairs(key, path, node);
      case Form::kHosts:
        return Hosts(path, node);
      case Form::kMap:
        if (!node->is_map() && !Lengthen(key, path, node)) return;
        return Map(key, path, node);
      case Form::kNamed:
        return Named(key, path, node);
      case Form::kList:
        return List(key, path, node);
      case Form::kAny:
        return;
      default:
        return Scalar(key, path, node);
    }
  }

  void Expected(const std::string& path, const Node& node, const std::string& what) {
    const char* const is = node.is_map() ? ", not a map" : node.is_list() ? ", not a list" : "";
    findings_->Wrong(node, absl::StrCat(NameOf(path), " must be ", what, is));
  }

  void Scalar(const Key& key, const std::string& path, Node* node) {
    if (!IsScalar(*node)) return Expected(path, *node, "one value");
    const std::string expected = TakeScalar(key.form, paths_, node);
    if (!expected.empty()) {
      findings_->Wrong(*node,
                       absl::StrCat(path, " must be ", expected, ", not \"", node->text, "\""));
      return;
    }
    const std::string choices = key.choices;
    if (choices.empty() || node->text.empty()) return;
    const std::vector<std::string> known = absl::StrSplit(choices, '|');
    if (std::find(known.begin(), known.end(), node->text) != known.end()) return;
    findings_->Wrong(*node, absl::StrCat(path, " is \"", node->text, "\"; there are ",
                                         absl::StrReplaceAll(choices, {{"|", ", "}})));
  }

  // Whether `node` is a scalar with a meaning in a list.
  bool IsItem(const std::string& path, const Node& item) {
    if (IsScalar(item) && !item.is_null()) return true;
    if (item.is_map() && item.members.size() == 1) {
      const auto& [name, value] = item.members[0];
      findings_->Wrong(item, absl::StrCat(path, ": \"", name, ": ", value.text,
                                          "\" has a space after the colon; put it in quotes"));
    } else {
      findings_->Wrong(item, absl::StrCat(path, " must have one text in each line"));
    }
    return false;
  }

  void Texts(const Key& key, const std::string& path, Node* node) {
    if (node->is_map()) return Expected(path, *node, "a list");
    Node list = ListNode(*node);
    if (IsScalar(*node)) list.items.push_back(*node);
    for (Node& item : node->items) {
      if (item.tag != kReset && IsItem(path, item)) list.items.push_back(std::move(item));
    }
    for (Node& item : list.items) {
      item = TextNode(item, item.is_text() ? item.text : PrintedText(item));
      if (key.form == Form::kPaths && !IsExpression(item)) item.text = paths_.Of(item.text);
    }
    KeepLast(key, &list);
    *node = std::move(list);
  }

  // NAME=TEXT; without a text there is nothing, which is not the same as an empty one.
  void Pair(const Node& item, const std::string& path, Node* map) {
    const std::string text = PrintedText(item);
    const size_t equals = text.find('=');
    const std::string name = text.substr(0, equals);
    if (!name.empty() && absl::ascii_isspace(static_cast<unsigned char>(name.back()))) {
      findings_->Wrong(item, absl::StrCat(path, ": there is a blank before the = of ", text));
    }
    map->Set(name, equals == std::string::npos ? NullNode(item)
                                               : TextNode(item, text.substr(equals + 1)));
  }

  void Pairs(const Key& key, const std::string& path, Node* node) {
    if (IsScalar(*node)) return Expected(path, *node, "a map, or a list of NAME=VALUE");
    if (node->is_list()) {
      Node map = MapNode(*node);
      for (const Node& item : node->items) {
        if (item.tag != kReset && IsItem(path, item)) Pair(item, path, &map);
      }
      *node = std::move(map);
    }
    for (auto& [name, value] : node->members) {
      if (value.tag == kReset) continue;
      if (!IsScalar(value)) {
        Expected(Below(path, name), value, "one value");
      } else if (!value.is_null()) {
        value = TextNode(value, PrintedText(value));
      } else if (key.form == Form::kPairs) {
        value = TextNode(value, "");
      }
    }
  }

  // Adds HOST=ADDRESS for each address.
  static void AddHost(const Node& like, const std::string& host, absl::string_view addresses,
                      Node* list) {
    for (absl::string_view address : absl::StrSplit(addresses, ',')) {
      while (address.size() > 2 && address.front() == '[' && address.back() == ']') {
        address = address.substr(1, address.size() - 2);
      }
      list->items.push_back(TextNode(like, absl::StrCat(host, "=", address)));
    }
  }

  void Hosts(const std::string& path, Node* node) {
    if (IsScalar(*node)) return Expected(path, *node, "a list of HOST=ADDRESS");
    Node list = ListNode(*node);
    for (const Node& item : node->items) {
      if (item.tag == kReset || !IsItem(path, item)) continue;
      const size_t equals = item.text.find('=');
      const size_t end = equals == std::string::npos ? item.text.find(':') : equals;
      if (IsExpression(item)) {
        list.items.push_back(item);
        continue;
      }
      if (end == std::string::npos || end == 0) {
        findings_->Wrong(item, absl::StrCat(path, ": ", item.text, " must be HOST=ADDRESS"));
        continue;
      }
      AddHost(item, item.text.substr(0, end), absl::string_view(item.text).substr(end + 1), &list);
    }
    for (const auto& [host, addresses] : node->members) {
      if (IsScalar(addresses)) AddHost(addresses, host, addresses.text, &list);
      for (const Node& address : addresses.items) AddHost(address, host, address.text, &list);
    }
    KeepLast({}, &list);
    *node = std::move(list);
  }

  void Command(const Key& key, const std::string& path, Node* node) {
    if (node->is_map()) return Expected(path, *node, "a command");
    Node list = ListNode(*node);
    if (node->is_list()) {
      for (const Node& word : node->items) {
        if (word.tag != kReset && IsItem(path, word)) {
          list.items.push_back(TextNode(word, PrintedText(word)));
        }
      }
    } else if (key.form == Form::kTest) {
      list.items = {TextNode(*node, "CMD-SHELL"), TextNode(*node, PrintedText(*node))};
    } else {
      const auto words = SplitCommand(PrintedText(*node));
      if (!words.ok()) {
        findings_->Wrong(*node, absl::StrCat(path, " ", words.status().message()));
        return;
      }
      for (const std::string& word : words->words) list.items.push_back(TextNode(*node, word));
      if (!words->rest.empty()) {
        findings_->Remark(*node, absl::StrCat(path, " ends before \"", words->rest,
                                              "\": no shell reads it; write [sh, -c, \"...\"]"));
      }
    }
    *node = std::move(list);
  }

  // Puts the long form in the place of a short one. False: it is none.
  bool Lengthen(const Key& key, const std::string& path, Node* node) {
    std::vector<Node> nodes = LongForms(key, path, *node);
    if (nodes.size() != 1) return false;
    *node = std::move(nodes[0]);
    return true;
  }

  std::vector<Node> LongForms(const Key& key, const std::string& path, const Node& brief) {
    if (key.lengthen == nullptr || !IsScalar(brief)) {
      Expected(path, brief, "a map");
      return {};
    }
    LongForm form = key.lengthen(brief);
    if (!form.error.empty()) {
      findings_->Wrong(brief, absl::StrCat(path, ": \"", brief.text, "\" ", form.error));
    }
    if (!form.remark.empty()) {
      findings_->Remark(brief, absl::StrCat(path, ": \"", brief.text, "\": ", form.remark));
    }
    return std::move(form.nodes);
  }

  void Unknown(const Key& key, const std::string& path, const std::string& name,
               const Node& value) {
    std::vector<std::string> names;
    for (const Key& known : key.keys) names.emplace_back(known.name);
    const std::string nearest = Nearest(name, names);
    findings_->Wrong(value, absl::StrCat(NameOf(path), " has no key \"", name, "\"",
                                         nearest.empty() ? "" : "; did you mean " + nearest + "?"));
  }

  // REQUIRES: `node` is a map.
  void Map(const Key& key, const std::string& path, Node* node) {
    if (key.arrange != nullptr) key.arrange(paths_, node);
    Node::Members known;
    for (auto& [name, value] : node->members) {
      const Key* const row = RowOf(key, name);
      if (row == nullptr) {
        Unknown(key, path, name, value);
        continue;
      }
      Value(*row, Below(path, name), &value);
      known.emplace_back(name, std::move(value));
    }
    node->members = std::move(known);
  }

  void Named(const Key& key, const std::string& path, Node* node) {
    if (node->is_list() && key.by_names) {
      Node map = MapNode(*node);
      for (const Node& item : node->items) {
        if (item.tag != kReset && IsItem(path, item)) map.Set(item.text, NullNode(item));
      }
      *node = std::move(map);
    }
    if (!node->is_map()) return Expected(path, *node, "a map");
    for (auto& [name, value] : node->members) {
      const std::string below = Below(path, name);
      if (!IsName(name) && !IsExpression(TextNode(value, name))) {
        findings_->Wrong(value, absl::StrCat(path, ": the name \"", name,
                                             "\" may have letters, digits, . _ and - only"));
      }
      NamedItem(key, below, &value);
    }
  }

  void NamedItem(const Key& key, const std::string& path, Node* value) {
    const std::string tag = value->tag;
    if (tag == kReset) return;
    // A dependency that is only named has a long form; a network needs none.
    const bool has_form =
        value->is_null() ? key.by_names && key.lengthen != nullptr : !value->is_map();
    if (has_form && !Lengthen(key, path, value)) return;
    if (value->is_map()) Map(key, path, value);
    value->tag = tag == kOverride ? tag : "";
  }

  void List(const Key& key, const std::string& path, Node* node) {
    if (node->is_map()) return Expected(path, *node, "a list");
    if (IsScalar(*node)) {
      Node only = std::move(*node);
      *node = ListNode(only);
      node->items.push_back(std::move(only));
    }
    Node list = ListNode(*node);
    for (Node& item : node->items) {
      if (item.tag == kReset) continue;
      if (item.is_map() || IsExpression(item)) {
        list.items.push_back(std::move(item));
        continue;
      }
      if (item.is_null()) {
        findings_->Wrong(item, absl::StrCat(path, ": the list entry is empty"));
        continue;
      }
      for (Node& one : LongForms(key, path, item)) list.items.push_back(std::move(one));
    }
    for (size_t i = 0; i < list.items.size(); ++i) {
      if (list.items[i].is_map()) Map(key, Below(path, absl::StrCat(i)), &list.items[i]);
    }
    KeepLast(key, &list);
    *node = std::move(list);
  }

  const Paths& paths_;
  const Expressions expressions_;
  Findings* const findings_;
};

}  // namespace

void Shape(const Paths& paths, Expressions expressions, Findings* findings, Node* document) {
  Shaper(paths, expressions, findings).Value(FileKey(), "", document);
}

void KeepLast(const Key& key, Node* list) {
  const bool of_texts = key.form != Form::kList;
  if (!of_texts && key.identity == nullptr) return;
  std::map<std::string, size_t> places;
  std::vector<Node> kept;
  for (Node& item : list->items) {
    const bool has_identity = key.identity != nullptr && (of_texts || item.is_map());
    const std::string same = has_identity ? key.identity(item) : item.text;
    const auto [found, added] = places.emplace(same, kept.size());
    if (added) {
      kept.push_back(std::move(item));
    } else {
      kept[found->second] = std::move(item);
    }
  }
  list->items = std::move(kept);
}

}  // namespace keelson::compose
