#include "cluster/compose/findings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/view.h"

namespace keelson::compose {

std::string Place::Text() const { return line > 0 ? absl::StrCat(file, ":", line) : file; }

std::string Notice::Text() const {
  const std::string where = place.file.empty() ? "" : absl::StrCat(place.Text(), ": ");
  switch (kind) {
    case Kind::kNotApplied:
      return absl::StrCat(where, key, " is not applied here: ", text);
    case Kind::kRefused:
      return absl::StrCat(where, key, " is not supported: ", text);
    case Kind::kRemark:
      break;
  }
  return absl::StrCat(where, text);
}

std::string Project::Where(std::string key) const {
  while (!key.empty()) {
    const auto found = places.find(key);
    if (found != places.end()) return absl::StrCat(found->second.Text(), ": ");
    const size_t dot = key.rfind('.');
    key.resize(dot == std::string::npos ? 0 : dot);
  }
  return "";
}

std::string InFile(const std::string& file, std::string_view what) {
  constexpr std::string_view kLine = "line ";
  if (!what.starts_with(kLine)) return absl::StrCat(file, ": ", ToAbsl(what));
  return absl::StrCat(file, ":", ToAbsl(what.substr(kLine.size())));
}

int Findings::AddFile(std::string name) {
  const auto found = std::find(files_.begin(), files_.end(), name);
  if (found != files_.end()) return static_cast<int>(found - files_.begin());
  files_.push_back(std::move(name));
  return static_cast<int>(files_.size()) - 1;
}

Place Findings::PlaceOf(const Node& node) const {
  return {.file = files_[static_cast<size_t>(node.file)], .line = node.line};
}

void Findings::Wrong(const Node& node, const std::string& what) {
  const Place place = PlaceOf(node);
  Wrong(place.file.empty() ? what : absl::StrCat(place.Text(), ": ", what));
}

void Findings::Wrong(const std::string& what) {
  if (told_.insert(what).second) wrong_.push_back(what);
}

void Findings::Wrong(const std::string& file, const absl::Status& status) {
  Wrong(InFile(file, ToStd(status.message())));
}

std::vector<std::string> Findings::TakeWrong() {
  for (const std::string& line : wrong_) told_.erase(line);
  return std::exchange(wrong_, {});
}

void Findings::NotApplied(const Node& node, const std::string& key, const std::string& why) {
  notices_.push_back({Notice::Kind::kNotApplied, PlaceOf(node), key, why});
}

void Findings::Refused(const Node& node, const std::string& key, const std::string& why) {
  notices_.push_back({Notice::Kind::kRefused, PlaceOf(node), key, why});
}

void Findings::Remark(const Node& node, const std::string& text) {
  notices_.push_back({Notice::Kind::kRemark, PlaceOf(node), "", text});
}

void Findings::Remark(const std::string& text) {
  notices_.push_back({Notice::Kind::kRemark, {}, "", text});
}

absl::Status Findings::status() const {
  constexpr size_t kMost = 30;
  if (wrong_.empty()) return absl::OkStatus();
  std::vector<std::string> lines(
      wrong_.begin(), wrong_.begin() + static_cast<std::ptrdiff_t>(std::min(kMost, wrong_.size())));
  if (wrong_.size() > kMost) lines.push_back(absl::StrCat("and ", wrong_.size() - kMost, " more"));
  return absl::InvalidArgumentError(absl::StrJoin(lines, "\n"));
}

std::vector<Notice> Findings::notices() const {
  std::vector<Notice> sorted;
  std::set<std::string> told;
  for (const Notice& notice : notices_) {
    if (told.insert(notice.Text()).second) sorted.push_back(notice);
  }
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const Notice& a, const Notice& b) { return a.place < b.place; });
  return sorted;
}

}  // namespace keelson::compose
