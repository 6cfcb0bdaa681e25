// A disk in memory for tests of compose files.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "cluster/compose/load.h"

namespace keelson::compose {

class MemoryFiles : public Files {
 public:
  // Contents by absolute path; a path that ends with a slash is an empty directory.
  explicit MemoryFiles(std::map<std::string, std::string> files) : files_(std::move(files)) {}

  uint32_t file_mode = 0644;
  uint32_t file_uid = 0;
  // The targets of symbolic links, by absolute path. List does not show them.
  std::map<std::string, std::string> links;

  absl::StatusOr<Entry> Look(const std::string& path) override {
    if (const auto link = links.find(path); link != links.end()) {
      return Entry{.kind = Entry::Kind::kDirectory, .name = NameOf(path), .link = link->second};
    }
    if (const auto found = files_.find(path); found != files_.end()) {
      return Entry{
          .name = NameOf(path), .size = found->second.size(), .mode = file_mode, .uid = file_uid};
    }
    const auto below = files_.lower_bound(path + "/");
    if (below == files_.end() || !below->first.starts_with(path + "/")) {
      return absl::NotFoundError("No such file or directory");
    }
    return Entry{.kind = Entry::Kind::kDirectory, .name = NameOf(path), .mode = 0755};
  }

  absl::StatusOr<std::vector<Entry>> List(const std::string& path) override {
    std::vector<Entry> entries;
    for (const auto& [file, content] : files_) {
      if (!file.starts_with(path + "/") || file.size() == path.size() + 1) continue;
      const std::string inner = file.substr(path.size() + 1);
      const std::string name = inner.substr(0, inner.find('/'));
      if (!entries.empty() && entries.back().name == name) continue;
      entries.push_back(*Look((path + "/").append(name)));
    }
    std::ranges::sort(entries, {}, &Entry::name);
    return entries;
  }

  absl::StatusOr<std::string> Read(const std::string& path, uint64_t most) override {
    const auto found = files_.find(path);
    if (found == files_.end()) return absl::NotFoundError("No such file or directory");
    if (found->second.size() > most) return absl::ResourceExhaustedError("too large");
    return found->second;
  }

 private:
  static std::string NameOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

  std::map<std::string, std::string> files_;
};

// Files of the directory /shop, by their names there.
inline MemoryFiles ShopFiles(const std::map<std::string, std::string>& files) {
  std::map<std::string, std::string> all;
  for (const auto& [name, content] : files) {
    all[name == "-" || name[0] == '/' ? name : "/shop/" + name] = content;
  }
  return MemoryFiles(std::move(all));
}

// The project that they make; empty, and the test has failed, if there is something wrong.
inline Project LoadShop(const std::map<std::string, std::string>& files, Options options = {}) {
  options.current_directory = "/shop";
  MemoryFiles disk = ShopFiles(files);
  auto project = Load(options, disk);
  EXPECT_TRUE(project.ok()) << project.status();
  return project.ok() ? *std::move(project) : Project();
}

// What is wrong with them.
inline std::string WrongInShop(const std::map<std::string, std::string>& files,
                               Options options = {}) {
  options.current_directory = "/shop";
  MemoryFiles disk = ShopFiles(files);
  return std::string(Load(options, disk).status().message());
}

// The member at "services.web.image"; null if there is none.
inline JsonValue At(const JsonValue& value, const std::string& path) {
  const size_t dot = path.find('.');
  const std::string name = path.substr(0, dot);
  const bool numbered =
      value.is_array() && name.find_first_not_of("0123456789") == std::string::npos;
  const JsonValue* next = value.Find(name);
  if (numbered && std::stoul(name) < value.items.size()) next = &value.items[std::stoul(name)];
  if (next == nullptr || dot == std::string::npos) return next == nullptr ? JsonValue() : *next;
  return At(*next, path.substr(dot + 1));
}

}  // namespace keelson::compose
