// Who owns each volume, network, domain and service name, kept up to date with the view.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/model/cluster_view.h"
#include "cluster/model/ownership.h"
#include "cluster/schedule/volume_index.h"

namespace keelson::schedule {

class ClaimIndex {
 public:
  // Both outlive it.
  ClaimIndex(const model::ClusterView& view, const VolumeIndex& volumes)
      : view_(view), volumes_(volumes) {}

  // Reads the view's changes, and takes back what Add() did. Call it before any question.
  void Refresh();
  // Counts claims that are about to be written.
  void Add(const model::Claims& claims);
  // Changes whenever a refused application may get another answer.
  uint64_t version() const { return version_; }

  std::optional<model::AppId> OwnerOf(const model::ResourceId& resource) const;
  // The record names of the shares that `owner` has given.
  const std::set<std::string>& SharesOf(const model::AppId& owner) const;
  // Returns the share that `app` lacks to begin a use of the resource.
  std::optional<model::Share> MissingShare(const model::AppId& app,
                                           const model::ResourceId& resource) const;

 private:
  enum class Role { kOwner, kUser };

  void Read(const model::AppId& app);
  void Count(const model::Claims& claims);

  const model::ClusterView& view_;
  const VolumeIndex& volumes_;
  model::ChangeLog::Mark mark_;
  uint64_t version_ = 0;
  std::map<model::ResourceId, std::set<std::pair<Role, model::AppId>>> holders_;
  std::map<model::AppId, model::Claims> counted_;
  std::map<model::AppId, std::set<std::string>> shares_;
  std::set<model::AppId> added_;
};

}  // namespace keelson::schedule
