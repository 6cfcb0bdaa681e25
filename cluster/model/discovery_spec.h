// The keys of a service that refer to the registry or to other services.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/origin.h"

namespace keelson::model {

// `x-service`: how the service appears in the registry.
struct ListingSpec {
  std::optional<std::string> name = {};
  std::optional<int64_t> port = {};
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> meta = {};
  friend bool operator==(const ListingSpec&, const ListingSpec&) = default;
};
void Describe(Fields<ListingSpec>& field);

// A container has its rendered files in this directory.
inline constexpr char kTemplateDirectory[] = "/keelson/configs";

// A config with `x-template`.
struct TemplateSpec {
  std::string name = {};    // Of the file in kTemplateDirectory.
  std::string target = {};  // A symbolic link to that file, or the file itself.
  std::string text = {};
  int64_t mode = 0444;
  int64_t uid = 0;
  int64_t gid = 0;
  std::vector<std::string> check = {};  // `{}` stands for the new file.
  std::vector<std::string> reload = {};
  std::optional<std::string> signal = {};
  friend bool operator==(const TemplateSpec&, const TemplateSpec&) = default;
};
void Describe(Fields<TemplateSpec>& field);

// `x-placement`. Each entry is SERVICE or APP/SERVICE, and those of `apart` may have wildcards.
struct NeighbourSpec {
  std::vector<std::string> with = {};
  std::vector<std::string> apart = {};

  bool empty() const { return with.empty() && apart.empty(); }
  friend bool operator==(const NeighbourSpec&, const NeighbourSpec&) = default;
};
void Describe(Fields<NeighbourSpec>& field);

}  // namespace keelson::model
