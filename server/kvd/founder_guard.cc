#include "server/kvd/founder_guard.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/loop/asio_loop.h"
#include "server/node/log_caller.h"
#include "server/node/url_place.h"

namespace keelson::server {
namespace {

bool IsForOtherMachines(const std::string& peer_url) {
  const auto url = ParsePeerUrl(peer_url);
  return url.ok() && url->path.empty() && url->host != "localhost" && url->host != "127.0.0.1" &&
         url->host != "::1";
}

}  // namespace

FounderGuard::FounderGuard(AsioLoop& loop, Node& node, const Logger& logger,
                           std::shared_ptr<const PeerTls> tls, Stop stop)
    : loop_(loop),
      node_(node),
      logger_(logger),
      tls_(std::move(tls)),
      stop_(std::move(stop)),
      started_micros_(loop.LiveMicros()) {}

FounderGuard::~FounderGuard() {
  if (inquiry_ != nullptr) inquiry_->Cancel();
}

bool FounderGuard::WasAlwaysAlone() const {
  return node_.identity().initial_configuration.members.size() == 1 &&
         node_.configuration().members.size() == 1 && node_.configuration().removed.empty();
}

// A restore gives the cluster another id than its flags do.
bool FounderGuard::IsUnused() const {
  const NodeOptions& options = node_.options();
  return node_.store().revision() == 1 &&
         node_.identity().cluster_id ==
             ClusterIdOf(options.initial_cluster, options.initial_cluster_token);
}

bool FounderGuard::WasFoundedAt(const std::vector<std::string>& urls) const {
  const Identity& self = node_.identity();
  const auto& first = self.initial_configuration.members.at(self.member).peer_urls;
  return std::ranges::find_first_of(urls, first, {}, PlaceOf, PlaceOf) != urls.end();
}

Duration FounderGuard::RemainingWait() const {
  const auto& urls = node_.options().peer_urls;
  if (!WasAlwaysAlone() || !IsUnused() ||
      std::none_of(urls.begin(), urls.end(), IsForOtherMachines))
    return {};
  const Duration between_dials =
      std::max<Duration>(node_.options().election_timeout, std::chrono::seconds(1));
  const std::chrono::microseconds waited(loop_.LiveMicros() - started_micros_);
  return std::max<Duration>(2 * between_dials - waited, {});
}

void FounderGuard::OnStranger(const PeerUrl& url) {
  if (inquiry_ != nullptr || !WasAlwaysAlone()) return;
  inquiry_ = std::make_shared<MemberInquiry>(loop_, url, tls_);
  inquiry_->Start(10 * node_.options().election_timeout,
                  [this, url](const absl::StatusOr<ClusterMembers>& cluster) {
                    inquiry_ = nullptr;
                    if (cluster.ok() && WasAlwaysAlone()) OnMembers(url, *cluster);
                  });
}

void FounderGuard::OnMembers(const PeerUrl& url, const ClusterMembers& cluster) {
  const Identity& self = node_.identity();
  // The ids differ if either side was restored. Members from before a restore must not stop it.
  if (cluster.cluster_id != self.cluster_id && !IsUnused()) return;
  const auto had_other_disk = [&self](const KnownMember& member) {
    return member.id == self.member && member.incarnation != 0 &&
           member.incarnation != self.incarnation;
  };
  const auto known = std::find_if(cluster.members.begin(), cluster.members.end(), had_other_disk);
  if (known == cluster.members.end()) return;
  // Clusters that began with the same flags, such as the defaults, have the same ids. One of them
  // reaches the other only through a URL that was changed later.
  if (!IsUnused() && !WasFoundedAt(known->peer_urls)) {
    if (std::exchange(has_warned_, true)) return;
    return logger_.Error(
        kNodeCaller,
        "another cluster with the same ids dials this member; correct the peer URL there (kvctl "
        "member update). If this member belongs to that cluster and has lost its data directory, "
        "stop it, keep its new directory, and replace it (kvctl member replace)",
        {{"peer-url", FormatPeerUrl(url)}});
  }
  const std::string id = Hex(self.member.value());
  stop_(absl::FailedPreconditionError(absl::StrCat(
      "member ", id, " has had another data directory than --data-dir ", node_.options().data_dir,
      ", and its cluster still runs at ", FormatPeerUrl(url),
      ". Start it on that directory, or move this one aside and replace the member (kvctl member "
      "replace ",
      id, "). A separate cluster needs another --initial-cluster-token")));
}

}  // namespace keelson::server
