#include "cluster/schedule/objections.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"

namespace keelson::schedule {
namespace {

// "h1, h2 and 40 more"
std::string SomeOf(const std::vector<std::string>& names) {
  constexpr size_t kMax = 8;
  if (names.size() <= kMax) return absl::StrJoin(names, ", ");
  return absl::StrCat(absl::StrJoin(names.begin(), names.begin() + kMax, ", "), " and ",
                      names.size() - kMax, " more");
}

std::string SentenceAbout(const std::vector<std::string>& hosts, absl::string_view predicate) {
  constexpr std::pair<const char*, const char*> kPlurals[] = {
      {"is ", "are "}, {"has ", "have "}, {"does ", "do "}};
  for (const auto& [singular, plural] : kPlurals) {
    if (hosts.size() > 1 && absl::ConsumePrefix(&predicate, singular))
      return absl::StrCat(SomeOf(hosts), " ", plural, predicate);
  }
  return absl::StrCat(SomeOf(hosts), " ", predicate);
}

}  // namespace

std::string DescribeObjections(const Objections& objections) {
  std::vector<std::string> parts;
  for (const auto& [objection, names] : objections) {
    if (!names.empty()) parts.push_back(SentenceAbout(names, objection));
  }
  return parts.empty() ? "no host has joined: kvagent --join ENDPOINTS"
                       : absl::StrJoin(parts, "; ");
}

}  // namespace keelson::schedule
