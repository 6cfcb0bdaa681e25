// What is found out about the files of a project while they are read.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cluster/compose/keys.h"
#include "cluster/compose/project.h"

namespace keelson::compose {

class Findings {
 public:
  // `name` is what people call the file. Returns its number, for ReadYaml.
  int AddFile(std::string name);
  Place PlaceOf(const Node& node) const;

  // Something that makes the project useless; all of it is told at once.
  void Wrong(const Node& node, const std::string& what);
  void Wrong(const std::string& what);
  // The same of a text file that could not be read: "line 3: what" gets its name.
  void Wrong(const std::string& file, const absl::Status& status);

  void NotApplied(const Node& node, const std::string& key, const std::string& why);
  void Refused(const Node& node, const std::string& key, const std::string& why);
  void Remark(const Node& node, const std::string& text);
  void Remark(const std::string& text);

  bool good() const { return wrong_.empty(); }
  // OK, or InvalidArgument with a line for each thing that is wrong.
  absl::Status status() const;

  // Returns the lines of status(), and forgets them.
  std::vector<std::string> TakeWrong();

  // Each once, by file and line.
  std::vector<Notice> notices() const;

 private:
  std::vector<std::string> files_ = {""};
  std::vector<std::string> wrong_;
  std::set<std::string> told_;
  std::vector<Notice> notices_;
};

// "compose.yaml:3: what" for "line 3: what"; else "compose.yaml: what".
std::string InFile(const std::string& file, std::string_view what);

}  // namespace keelson::compose
