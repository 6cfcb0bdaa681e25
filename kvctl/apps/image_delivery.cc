#include "kvctl/apps/image_delivery.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <ostream>
#include <set>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/api/image_client.h"
#include "cluster/engine/logins.h"
#include "cluster/engine/tool.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/forecast.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/forecast_view.h"
#include "kvctl/apps/image_scout.h"
#include "kvctl/cli/progress.h"

namespace keelson::kvctl {
namespace {

struct Needs {
  api::HostAddress address = {};
  std::map<std::string, std::string> images = {};  // with the platform
};
using NeedsByHost = std::map<std::string, Needs>;

NeedsByHost NeedsOf(const model::ClusterView& now, const JsonValue& application) {
  const std::string app = application.TextOf("name");
  const model::ClusterView then =
      schedule::Forecast(WithApplication(now, app, application), MillisNow());
  NeedsByHost all;
  for (const api::HostAddress& host : LiveHosts(now)) all[host.name].address = host;
  for (const auto& [name, container] : then.containers()) {
    const auto host = all.find(name.host);
    if (!container.allocation || container.allocation->app != app || host == all.end()) continue;
    const JsonValue& spec = container.allocation->spec;
    if (spec.Find("pinned") == nullptr) continue;
    host->second.images[spec.TextOf("pinned")] = spec.TextOf("platform");
  }
  return all;
}

// What other hosts would need if one of them was lost, and have no host but that to get it from.
NeedsByHost SparesOf(const model::ClusterView& now, const JsonValue& application,
                     const NeedsByHost& planned) {
  std::map<std::string, int> copies;
  for (const auto& [name, needs] : planned) {
    for (const auto& [image, platform] : needs.images) ++copies[image];
  }
  NeedsByHost spares;
  for (const auto& [lost, needs] : planned) {
    const bool alone = std::any_of(needs.images.begin(), needs.images.end(),
                                   [&copies](const auto& one) { return copies[one.first] == 1; });
    if (!alone) continue;
    model::ClusterView without = now;
    without.Apply(model::LiveKey(lost), nullptr, now.revision() + 1);
    for (const auto& [name, then] : NeedsOf(without, application)) {
      for (const auto& [image, platform] : then.images) {
        if (copies[image] != 1 || !needs.images.contains(image)) continue;
        spares[name].address = then.address;
        spares[name].images[image] = platform;
      }
    }
  }
  return spares;
}

// What several threads have brought so far.
class Delivery {
 public:
  explicit Delivery(const Invocation& invocation) : line_(invocation, ProgressLine::Unit::kBytes) {}

  void Show(const std::string& what, int64_t done, int64_t all) {
    const std::lock_guard lock(mutex_);
    far_[what] = {done, all};
    uint64_t done_by_all = 0;
    uint64_t sum = 0;
    bool known = true;
    for (const auto& [name, one] : far_) {
      done_by_all += static_cast<uint64_t>(one.first);
      sum += static_cast<uint64_t>(one.second);
      known = known && (one.second > 0 || one.first == 0);
    }
    if (done_by_all > 0) line_.Show(done_by_all, known ? sum : 0);
  }
  void Fail(const std::string& why, const std::string& host) {
    const std::lock_guard lock(mutex_);
    failures_[why].insert(host);
  }
  const std::map<std::string, std::set<std::string>>& failures() const { return failures_; }

 private:
  std::mutex mutex_;  // guards what follows
  ProgressLine line_;
  std::map<std::string, std::pair<int64_t, int64_t>> far_;
  std::map<std::string, std::set<std::string>> failures_;  // hosts, by reason
};

absl::Status Pull(api::HostClient& hosts, const Needs& needs, const std::string& image,
                  const std::function<bool(int64_t done, int64_t all)>& progress) {
  const auto login = engine::LoginFor(engine::LoginDirectory(), image);
  const api::ImagePull pull{
      .name = image, .platform = needs.images.at(image), .login = login.value_or("")};
  return api::PullImageOn(hosts, needs.address, pull, progress);
}

void Bring(api::HostClient& hosts, const Needs& needs, Delivery* tally) {
  for (const auto& [image, platform] : needs.images) {
    const std::string what = absl::StrCat(needs.address.name, " ", image);
    const absl::Status status = Pull(hosts, needs, image, [&](int64_t done, int64_t all) {
      tally->Show(what, done, all);
      return true;
    });
    // A host that is not there any more, or has no such call yet, gets the image when it needs it.
    const bool later = absl::IsUnavailable(status) || absl::IsUnimplemented(status);
    if (!status.ok() && !later) tally->Fail(std::string(status.message()), needs.address.name);
  }
}

}  // namespace

absl::StatusOr<std::string> SendImage(const Invocation& invocation, api::HostClient& hosts,
                                      const std::vector<api::HostAddress>& to,
                                      const std::string& id) {
  for (const api::HostAddress& host : to) {
    const auto found = api::FindImageOn(hosts, host, id);
    if (found.ok() && !found->id.empty()) return found->id;
  }
  Delivery tally(invocation);
  int64_t sent = 0;
  const auto save = [&](const std::function<bool(std::string_view part)>& take) {
    return engine::RunTool({"docker", "save", id}, {.take = [&](std::string_view part) {
                             sent += static_cast<int64_t>(part.size());
                             tally.Show(id, sent, 0);
                             return take(part);
                           }});
  };
  absl::Status last = absl::UnavailableError("no host of the cluster is there");
  for (const api::HostAddress& host : to) {
    auto there = api::PutImageOn(hosts, host, save);
    if (there.ok() || !absl::IsUnavailable(there.status())) return there;
    last = there.status();
  }
  return last;
}

absl::Status DeliverImages(const Invocation& invocation, api::HostClient& hosts,
                           const model::ClusterView& now, const JsonValue& application) {
  Delivery tally(invocation);
  const auto needs = NeedsOf(now, application);
  std::vector<std::thread> bringers;
  for (const auto& [name, one] : needs) {
    bringers.emplace_back([&hosts, &one = one, &tally] { Bring(hosts, one, &tally); });
  }
  for (std::thread& bringer : bringers) bringer.join();
  std::vector<std::string> problems;
  for (const auto& [why, where] : tally.failures()) {
    problems.push_back(absl::StrCat(absl::StrJoin(where, ", "), ": ", why));
  }
  if (!problems.empty()) return absl::FailedPreconditionError(absl::StrJoin(problems, "\n"));
  for (const auto& [name, spare] : SparesOf(now, application, needs)) {
    for (const auto& [image, platform] : spare.images) {
      (void)Pull(hosts, spare, image, [](int64_t, int64_t) { return false; });
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
