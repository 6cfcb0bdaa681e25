#include "server/node/first_flags.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/logger.h"

namespace keelson::server {
namespace {

using Urls = std::vector<std::string>;

Urls Sorted(Urls urls) {
  std::sort(urls.begin(), urls.end());
  return urls;
}

std::vector<Urls> UrlsOf(const raft::Configuration& configuration) {
  std::vector<Urls> all;
  for (const auto& [id, info] : configuration.members) all.push_back(Sorted(info.peer_urls));
  std::sort(all.begin(), all.end());
  return all;
}

// The list names neither the members there are nor those that began the cluster.
bool NamesOthers(const NodeOptions& options, const Identity& identity,
                 const raft::Configuration& now) {
  if (!options.first_start_error.ok()) return true;
  // Not given: made of this member's own address.
  if (options.initial_cluster.empty() ||
      (options.peer_urls.empty() && options.initial_cluster.size() == 1)) {
    return false;
  }
  std::vector<Urls> named;
  named.reserve(options.initial_cluster.size());
  for (const auto& [name, urls] : options.initial_cluster) named.push_back(Sorted(urls));
  std::sort(named.begin(), named.end());
  return named != UrlsOf(now) && named != UrlsOf(identity.initial_configuration);
}

std::string DirectoryFlags(const NodeOptions& options) {
  return absl::StrCat("--data-dir ", options.data_dir,
                      options.wal_dir.empty() ? "" : " and --wal-dir ", options.wal_dir);
}

}  // namespace

std::string DescribeIgnoredFlags(const NodeOptions& options, const Identity& identity,
                                 const raft::Configuration& now, bool log_is_empty) {
  const auto self = now.members.find(identity.member);
  if (self == now.members.end()) return "";  // it has not heard of the cluster yet
  std::vector<std::string> ignored;
  if (NamesOthers(options, identity, now)) ignored.push_back("--initial-cluster");
  const bool default_token = options.initial_cluster_token == NodeOptions().initial_cluster_token;
  if (!default_token && !identity.token.empty() &&
      options.initial_cluster_token != identity.token) {
    ignored.push_back("--initial-cluster-token");
  }
  const Urls known = Sorted(self->second.peer_urls);
  const bool moved = !options.peer_urls.empty() && Sorted(options.peer_urls) != known;
  if (moved) ignored.push_back("--initial-advertise-peer-urls");
  if (ignored.empty()) return "";
  std::string text =
      absl::StrCat("this member already has data, so the flags for a first start are ignored: ",
                   absl::StrJoin(ignored, ", "));
  if (log_is_empty) {
    absl::StrAppend(&text,
                    ". This member has never heard of a leader: if the first start had them wrong, "
                    "move ",
                    DirectoryFlags(options), " away, and start again");
  } else if (now.members.size() == 1 && identity.initial_configuration.members.size() == 1 &&
             options.initial_cluster.size() > 1) {
    absl::StrAppend(&text,
                    ". This member began alone and stays a cluster of its own. To begin a new "
                    "cluster with the others: stop it, move ",
                    DirectoryFlags(options),
                    " away, and start it again. To keep its keys, restore its backup on all "
                    "members, with this --initial-cluster");
  } else if (moved) {
    const std::string urls = absl::StrJoin(options.peer_urls, ",");
    absl::StrAppend(&text,
                    ". A change of address needs a quorum, so if most members have moved, restore "
                    "their addresses, or continue as after the loss of the majority");
    absl::StrAppend(&text, ". The others reach this member at ", absl::StrJoin(known, ","),
                    "; if that is now ", urls, ", type: kvctl member update ",
                    Hex(identity.member.value()), " --peer-urls ", urls);
  }
  return text;
}

}  // namespace keelson::server
