// Every key of the compose specification: the one table from which all follows that is said of a
// key. How it is checked, its long form, how a later file changes it, and what becomes of it here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/yaml.h"
#include "cluster/compose/paths.h"

namespace keelson::compose {

using Node = YamlNode;

enum class Form {
  kText,
  kSwitch,  // true or false
  kInteger,
  kNumber,
  kSize,  // 1073741824, "1g"
  kTime,  // "1m30s"
  kMode,  // permissions: 0440, "0440"
  kPath,
  kContext,    // a path, or a URL
  kWords,      // a command: a list, or a text that is split as a shell would
  kTest,       // that of a health check: a command, or a line for the shell
  kTexts,      // a list, or one text
  kPaths,      // the same of paths
  kPairs,      // names with texts, or a list of NAME=TEXT
  kVariables,  // the same; a name without a text gets that of the environment
  kHosts,      // a list of HOST=ADDRESS, or names with addresses
  kMap,        // has `keys`
  kNamed,      // names that people chose, with maps that have `keys`
  kList,       // maps that have `keys`
  kAny,
};

struct Key;

struct Keys {
  constexpr Keys() = default;
  template <size_t kSize>
  // NOLINTNEXTLINE(google-explicit-constructor): a view of an array, as std::span is
  constexpr Keys(const Key (&keys)[kSize]) : first(keys), count(kSize) {}
  constexpr const Key* begin() const { return first; }
  const Key* end() const;

  const Key* first = nullptr;
  size_t count = 0;
};

// What a short form stands for. With an `error` there is nothing else.
struct LongForm {
  std::vector<Node> nodes = {};
  std::string error = {};
  std::string remark = {};  // what its user has to know
};

// What becomes of a key with a certain value.
struct Verdict {
  enum class Fate { kApplied, kNotApplied, kRefused };
  Fate fate = Fate::kApplied;
  std::string why = {};
};

struct Key {
  const char* name = "";
  Form form = Form::kText;
  Keys keys = {};

  const char* choices = "";   // "a|b": the texts that it may be
  const char* required = "";  // "a|b": keys that each of its maps has to have
  const char* why_not = "";   // why it is not applied here; "": it is
  LongForm (*lengthen)(const Node& brief) = nullptr;
  // Items of a list for which this is the same are one: the later replaces the earlier.
  std::string (*identity)(const Node& item) = nullptr;
  Verdict (*judge)(const Node& value) = nullptr;
  // Puts a long form in order, before its members are checked.
  void (*arrange)(const Paths& paths, Node* value) = nullptr;
  // Whether a later value takes the place of an earlier one instead of being merged into it.
  bool (*replaces)(const Node& later, const Node& earlier) = nullptr;
  // It stays in the application although it is not applied, because the hash of running containers
  // covers it.
  bool stored = false;
  bool by_names = false;  // kNamed: a list of names will do

  // The following fields describe Keelson's own keys, for their checks and for the JSON schema.
  const char* help = "";
  // kAny: the value is a map with `fields`, or a scalar of the form `brief`. If `repeats` is set,
  // it may also be a list of those. Pack reads and checks such values.
  Keys fields = {};
  std::optional<Form> brief = {};
  bool repeats = false;
  std::optional<std::pair<int64_t, int64_t>> range = {};  // kInteger: the minimum and the maximum

  // The same row with one thing more said of it.
  constexpr Key OneOf(const char* texts) const {
    Key key = *this;
    key.choices = texts;
    return key;
  }
  constexpr Key Needs(const char* names) const {
    Key key = *this;
    key.required = names;
    return key;
  }
  constexpr Key NotApplied(const char* why) const {
    Key key = *this;
    key.why_not = why;
    return key;
  }
  constexpr Key Stored() const {
    Key key = *this;
    key.stored = true;
    return key;
  }
  constexpr Key Short(LongForm (*function)(const Node&)) const {
    Key key = *this;
    key.lengthen = function;
    return key;
  }
  constexpr Key SameBy(std::string (*function)(const Node&)) const {
    Key key = *this;
    key.identity = function;
    return key;
  }
  constexpr Key JudgedBy(Verdict (*function)(const Node&)) const {
    Key key = *this;
    key.judge = function;
    return key;
  }
  constexpr Key ArrangedBy(void (*function)(const Paths&, Node*)) const {
    Key key = *this;
    key.arrange = function;
    return key;
  }
  constexpr Key ReplacedIf(bool (*function)(const Node&, const Node&)) const {
    Key key = *this;
    key.replaces = function;
    return key;
  }
  constexpr Key Help(const char* text) const {
    Key key = *this;
    key.help = text;
    return key;
  }
  constexpr Key With(Keys own) const {
    Key key = *this;
    key.fields = own;
    return key;
  }
  constexpr Key Or(Form scalar) const {
    Key key = *this;
    key.brief = std::optional(scalar);
    return key;
  }
  constexpr Key Repeated() const {
    Key key = *this;
    key.repeats = true;
    return key;
  }
  constexpr Key Between(int64_t min, int64_t max) const {
    Key key = *this;
    key.range = std::optional(std::pair(min, max));
    return key;
  }
  constexpr Key ByNames() const {
    Key key = *this;
    key.by_names = true;
    return key;
  }
};

inline const Key* Keys::end() const { return first + count; }

// A whole compose file.
const Key& FileKey();

// The row of a member: one of `map`'s keys, whatever begins with "x-", or, where people choose the
// names, what all have. Null: there is no such key.
const Key* RowOf(const Key& map, std::string_view name);

// Of a map of names, or of a list: what each of its values is.
inline Key ItemOf(const Key& key) {
  Key item = key;
  item.form = Form::kMap;
  return item;
}

// What becomes of `value` under `key`.
Verdict Judge(const Key& key, const Node& value);

}  // namespace keelson::compose
