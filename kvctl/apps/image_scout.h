// Asks all hosts at once what names of images mean.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/api/host_client.h"
#include "cluster/model/cluster_view.h"
#include "kvctl/apps/image_choice.h"

namespace keelson::kvctl {

// Those whose agents are there.
std::vector<api::HostAddress> LiveHosts(const model::ClusterView& view);

// "linux/amd64", if all of them are that; "": they differ.
std::string PlatformOfHosts(const model::ClusterView& view);

class ImageScout {
 public:
  // `hosts` outlives it.
  ImageScout(api::HostClient& hosts, std::vector<api::HostAddress> all)
      : hosts_(hosts), all_(std::move(all)) {}

  // What each host has under each of `names`, for OnHosts and IsThere. The error tells why no host
  // answers.
  absl::Status AskHosts(const std::set<std::string>& names);
  // The one that got its name last, of those that differ.
  KnownImage OnHosts(const std::string& name) const;
  bool IsThere(const std::string& name) const { return found_.contains(name); }

  // What the registries say of `names`, by way of one host, with the logins that the caller has.
  std::map<std::string, api::FoundImage> AskRegistries(const std::set<std::string>& names);

 private:
  api::HostClient& hosts_;
  std::vector<api::HostAddress> all_;                          // AskHosts leaves those that answer
  std::map<std::string, std::vector<api::FoundImage>> found_;  // by name
};

}  // namespace keelson::kvctl
