#include "cluster/compose/verdicts.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/nearest.h"

namespace keelson::compose {
namespace {

// A row with a judge only refuses a key that belongs elsewhere.
std::vector<std::string> ExtensionsOf(const Key& map) {
  std::vector<std::string> names;
  for (const Key& row : map.keys) {
    if (absl::StartsWith(row.name, "x-") && row.judge == nullptr) names.emplace_back(row.name);
  }
  return names;
}

// Returns the places in which each of Keelson's keys takes effect.
std::map<std::string, std::vector<std::string>> HomesOfExtensions() {
  constexpr std::pair<const char*, const char*> kSections[] = {
      {"services", "directly below the service"},
      {"volumes", "on an entry of the top-level `volumes`"},
      {"configs", "on an entry of the top-level `configs`"}};
  std::map<std::string, std::vector<std::string>> homes;
  for (const auto& [section, home] : kSections) {
    for (const std::string& name : ExtensionsOf(*RowOf(FileKey(), section)))
      homes[name].emplace_back(home);
  }
  for (const std::string& name : ExtensionsOf(FileKey()))
    homes[name].emplace_back("at the top level");
  return homes;
}

class VerdictReporter {
 public:
  explicit VerdictReporter(Findings* findings) : findings_(findings) {
    for (const auto& [name, homes] : homes_) extensions_.push_back(name);
  }

  void Below(const Key& key, const std::string& path, const Node& node) {
    if (key.form == Form::kNamed || key.form == Form::kList) {
      for (const auto& [name, member] : node.members)
        Below(ItemOf(key), absl::StrCat(path, ".", name), member);
      for (const Node& item : node.items) Below(ItemOf(key), path, item);
    }
    if (key.form != Form::kMap) return;
    for (const auto& [name, member] : node.members) {
      const Key* const row = RowOf(key, name);
      const std::string below = path.empty() ? name : absl::StrCat(path, ".", name);
      if (row == nullptr) continue;
      if (name == row->name) {
        Known(*row, below, member);
      } else if (!path.empty() || !member.has_anchor) {  // `x-ports: &ports` is only a fragment.
        Foreign(key, below, absl::AsciiStrToLower(name), member);
      }
    }
  }

 private:
  void Known(const Key& row, const std::string& path, const Node& value) {
    const Verdict verdict = Judge(row, value);
    if (verdict.fate == Verdict::Fate::kNotApplied)
      return findings_->NotApplied(value, path, verdict.why);
    if (verdict.fate == Verdict::Fate::kRefused)
      return findings_->Refused(value, path, verdict.why);
    if (int64_t number = 0; row.range && absl::SimpleAtoi(value.text, &number)) {
      const auto [min, max] = *row.range;
      if (number < min || number > max) {
        findings_->Remark(value, absl::StrCat(path, " goes from ", min, " to ", max, ", so ",
                                              number, " counts as ", std::clamp(number, min, max)));
      }
    }
    Below(row, path, value);
  }

  void Foreign(const Key& map, const std::string& path, const std::string& name,
               const Node& value) {
    const std::vector<std::string> here = ExtensionsOf(map);
    const bool is_elsewhere = homes_.contains(name) && std::ranges::count(here, name) == 0;
    std::string advice = is_elsewhere ? "" : Nearest(name, here);
    if (!advice.empty()) {
      advice = absl::StrCat("did you mean ", advice, "?");
    } else if (const std::string meant = Nearest(name, extensions_); !meant.empty()) {
      advice = absl::StrCat(meant, " belongs ", absl::StrJoin(homes_.at(meant), ", or "));
    }
    if (!advice.empty()) findings_->Remark(value, absl::StrCat(path, " has no effect; ", advice));
  }

  Findings* const findings_;
  const std::map<std::string, std::vector<std::string>> homes_ = HomesOfExtensions();
  std::vector<std::string> extensions_;
};

}  // namespace

void ReportVerdicts(const Node& model, Findings* findings) {
  VerdictReporter(findings).Below(FileKey(), "", model);
}

}  // namespace keelson::compose
