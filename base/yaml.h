// YAML as a tree whose nodes know their lines: compose files and settings, as people write them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson {

struct YamlNode {
  enum class Kind { kNull, kBool, kInt, kFloat, kText, kList, kMap };
  using Members = std::vector<std::pair<std::string, YamlNode>>;

  Kind kind = Kind::kNull;
  std::string text = {};    // of a scalar, as it was written
  std::string tag = {};     // such as "!reset"; "" for none, and for those of YAML itself
  int file = 0;             // as ReadYaml was told
  int line = 0;             // of a member: where its name stands
  bool has_anchor = false;  // It is written after &NAME, so other places may refer to it.
  std::vector<YamlNode> items = {};
  Members members = {};

  bool is_null() const { return kind == Kind::kNull; }
  bool is_text() const { return kind == Kind::kText; }
  bool is_list() const { return kind == Kind::kList; }
  bool is_map() const { return kind == Kind::kMap; }
  bool is_number() const { return kind == Kind::kInt || kind == Kind::kFloat; }

  // The member of that name, or null.
  const YamlNode* Find(std::string_view name) const;
  YamlNode* Find(std::string_view name);
  // Gives the member that value, in its old place if there was one. Returns the member.
  YamlNode& Set(std::string_view name, YamlNode value);
  void Remove(std::string_view name);
  // The text of a member; "" if there is none, or something else.
  std::string TextOf(std::string_view name) const;
};

// How many nodes there are, this one included.
size_t CountNodes(const YamlNode& node);

// The documents of `text`, which TextOfFile returned, with aliases and merges ("<<") put in.
// Words mean what they mean in YAML 1.2: `yes` and `22222:22` are texts.
//
// InvalidArgument begins with "line 3: ". Names that stand twice in a map are refused, and what is
// too deep or, by its aliases, too large.
absl::StatusOr<std::vector<YamlNode>> ReadYaml(std::string_view text, int file = 0);

}  // namespace keelson
