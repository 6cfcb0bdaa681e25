#include "cluster/events/store_probe.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/model/keys.h"
#include "cluster/model/registry_records.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::events {
namespace {

std::string NameOfMember(const client::Member& member) {
  return member.name.empty() ? absl::StrCat(absl::Hex(member.id)) : member.name;
}

// Each member lists the alarms of all members among its errors.
bool HasAlarm(const StoreProbe& probe, const std::string& text) {
  return std::ranges::any_of(probe.members, [&text](const StoreProbe::Member& one) {
    return one.response.ok() && one.response->leader != 0 &&
           absl::StrContains(absl::StrJoin(one.response->errors, " "), text);
  });
}

std::optional<std::string> FaultOfMember(const StoreProbe& probe,
                                         const StoreProbe::Member& member) {
  if (!member.response.ok()) return std::string(member.response.status().message());
  if (HasAlarm(probe, absl::StrCat("memberID:", member.listed.id, " alarm:CORRUPT")))
    return "its data is damaged (alarm CORRUPT)";
  if (HasAlarm(probe, "memberID:0 alarm:CORRUPT"))
    return "the members' data differs, and no majority agrees (alarm CORRUPT)";
  if (probe.write.ok() &&
      HasAlarm(probe, absl::StrCat("memberID:", member.listed.id, " alarm:NOSPACE")))
    return "its disk is full (alarm NOSPACE)";
  for (const std::string& error : member.response->errors) {
    if (!probe.read.ok() && absl::StrContains(error, "no leader")) continue;  // No member has one.
    if (!absl::StrContains(error, " alarm:")) return error;
  }
  return std::nullopt;
}

// A host cannot distinguish dead members from members that it is cut off from.
std::string EvidenceOfNoQuorum(const StoreProbe& probe, const std::string& host) {
  if (probe.CountResponses() == 0)
    return absl::StrCat(host, " reaches no member; the members are down, or ", host, " is cut off");
  std::vector<std::string> silent;
  for (const StoreProbe::Member& member : probe.members) {
    if (!member.response.ok()) silent.push_back(NameOfMember(member.listed));
  }
  if (silent.empty())
    return absl::StrCat(host, " reaches all members, but cannot read: ", probe.read.message());
  return absl::StrCat(host, " reaches ", probe.CountResponses(), " of ", probe.members.size(),
                      " members; down or cut off from it: ", absl::StrJoin(silent, ", "));
}

model::Millis FaultySince(const status::Observations& before, const std::string& name,
                          model::Millis now) {
  // After an outage, the members that return last get the whole grace period.
  if (!before.members || before.no_quorum) return now;
  const auto found = std::ranges::find(*before.members, name, &status::MemberHealth::name);
  return found != before.members->end() ? found->since.value_or(now) : now;
}

bool ExportsOutsideOwnKeys(const model::ClusterView& view) {
  const auto is_outside = [](const std::optional<std::string>& prefix) {
    return prefix && !prefix->starts_with(cluster_keys::kRoot);
  };
  const auto* const setting = view.records().Find<model::RegistrySetting>({});
  return setting != nullptr && (is_outside(setting->registrator) || is_outside(setting->skydns));
}

// Reads the pages beside the probes, so that a slow page cannot delay the report of an outage.
class MemberPages {
 public:
  MemberPages(const client::Client& client, ReadMemberPage read)
      : loop_(client), read_(std::move(read)) {}

  const MemberPage& Latest(const std::string& url) {
    if (read_ && paused_.insert(url).second) scope_.Spawn(ReadAndPause(url));
    return pages_[url];
  }

 private:
  agent::Background ReadAndPause(std::string url) {
    KEELSON_AWAIT_RESULT(page, read_(url));
    if (page.ok()) pages_[url] = *std::move(page);
    KEELSON_AWAIT(loop_.Sleep(absl::Minutes(1)));
    paused_.erase(url);
  }

  const client::EventLoop loop_;
  const ReadMemberPage read_;
  std::map<std::string, MemberPage> pages_;
  std::set<std::string> paused_;
  agent::Scope scope_;
};

}  // namespace

int64_t StoreProbe::CountResponses() const {
  return std::ranges::count_if(members, [](const Member& one) { return one.response.ok(); });
}

agent::Background RunStoreProbes(const client::Client& client, const model::ClusterView& view,
                                 std::string host, std::function<bool()> is_wanted,
                                 ReadMemberPage read_page,
                                 std::function<void(const StoreProbe&)> report) {
  const client::EventLoop loop(client);
  const client::CallOptions call{.timeout = absl::Seconds(4)};
  std::vector<client::Member> members;
  MemberPages pages(client, std::move(read_page));
  while (true) {
    KEELSON_AWAIT(loop.Sleep(absl::Seconds(5)));
    if (!is_wanted()) continue;
    auto reading = client.kv().GetAsync(client::KeyRange::Key(cluster_keys::kScheduler), {}, call);
    KEELSON_AWAIT_RESULT(listed, client.cluster().ListAsync({.linearizable = false}, call));
    if (listed.ok()) members = listed->members;

    StoreProbe probe;
    std::map<size_t, client::Future<client::MemberStatus>> requests;
    for (const client::Member& member : members) {
      if (!member.client_urls.empty())
        requests.emplace(probe.members.size(),
                         client.maintenance().StatusAsync(member.client_urls[0], call));
      probe.members.emplace_back().listed = member;
    }
    for (auto& request : requests) {
      KEELSON_AWAIT_RESULT(response, std::move(request.second));
      StoreProbe::Member& asked = probe.members[request.first];
      if (response.ok()) asked.page = pages.Latest(asked.listed.client_urls[0]);
      asked.response = std::move(response);
    }
    KEELSON_AWAIT_RESULT(read, std::move(reading));
    probe.read = read.status();
    // The store still accepts writes if only a minority of the disks is full.
    if (read.ok() && HasAlarm(probe, "alarm:NOSPACE")) {
      const std::string key = model::HostPrefix(host) + "write-probe";
      KEELSON_AWAIT_RESULT(written, client.kv().PutAsync(key, ""));
      probe.write = written.status();
      if (written.ok()) KEELSON_AWAIT(client.kv().DeleteAsync(client::KeyRange::Key(key)));
    }
    // Only root may ask whether permissions are on. A refused read shows it, but may be audited.
    if (read.ok() && ExportsOutsideOwnKeys(view)) {
      KEELSON_AWAIT_RESULT(outside,
                           client.kv().GetAsync(client::KeyRange::Key("health"), {}, call));
      probe.access_control = absl::IsPermissionDenied(outside.status());
    }
    report(probe);
  }
}

status::Observations ObservationsOf(const StoreProbe& probe, const std::string& host,
                                    const status::Observations& before, model::Millis now) {
  status::Observations observed{.access_control = probe.access_control, .observer = host};
  // The store refuses a host that was removed, which proves nothing about the store's health.
  if (absl::IsUnauthenticated(probe.read) || absl::IsPermissionDenied(probe.read)) {
    observed.failed_reads.emplace_back(probe.read.message());
    return observed;
  }
  if (!probe.read.ok()) observed.no_quorum = EvidenceOfNoQuorum(probe, host);
  if (probe.CountResponses() == 0) return observed;
  if (!probe.write.ok())
    observed.store_full = absl::StrCat("the alarm NOSPACE is raised, and ", host, " cannot write");
  observed.members.emplace();
  for (const StoreProbe::Member& member : probe.members) {
    status::MemberHealth health{NameOfMember(member.listed), FaultOfMember(probe, member)};
    if (health.error) health.since = FaultySince(before, health.name, now);
    if (member.response.ok())
      health.figures = FiguresOf(*member.response, member.page.metrics, member.page.clock_ahead);
    observed.members->push_back(std::move(health));
  }
  return observed;
}

}  // namespace keelson::events
