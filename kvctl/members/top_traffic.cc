#include "kvctl/members/top_traffic.h"

#include <algorithm>
#include <ostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "base/worker_pool.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {

TopTraffic::TopTraffic(const Invocation& invocation, const std::vector<MemberFacts>& members,
                       absl::Duration interval)
    : duration_(std::clamp(interval, absl::Milliseconds(1), absl::Seconds(1))) {
  for (const MemberFacts& one : members) {
    if (one.status) members_.push_back({one.name(), one.endpoint});
  }
  const client::Traffic traffic(invocation.client().kv().core());
  const client::CallOptions call{.timeout =
                                     duration_ + invocation.flags().Duration("dial-timeout")};
  RunInParallel(members_.size(), [&](size_t i) {
    members_[i].report = traffic.Measure(members_[i].endpoint, duration_, call);
  });
}

int64_t TopTraffic::PerSecond(uint64_t count) const { return absl::Seconds(count) / duration_; }

void TopTraffic::AddToJson(const std::string& endpoint, JsonObject& member) const {
  const auto found = std::find_if(members_.begin(), members_.end(),
                                  [&](const Member& one) { return one.endpoint == endpoint; });
  if (found == members_.end() || !found->report.ok()) {
    member.Raw("clients", "null").Raw("prefixes", "null");
    return;
  }
  JsonArray clients;
  for (const client::TrafficRow& row : found->report->clients) {
    clients.Raw(JsonObject()
                    .Text("address", row.name)
                    .Text("user", Escaped(row.user))
                    .Int("requests_per_second", PerSecond(row.requests))
                    .Int("bytes_per_second", PerSecond(row.bytes))
                    .Int("read_percent", ReadPercent(row))
                    .Uint("memory_bytes", row.memory_bytes)
                    .Done());
  }
  JsonArray prefixes;
  for (const client::TrafficRow& row : found->report->prefixes) {
    prefixes.Raw(JsonObject()
                     .Text("prefix", Escaped(row.name))
                     .Int("requests_per_second", PerSecond(row.requests))
                     .Int("bytes_per_second", PerSecond(row.bytes))
                     .Done());
  }
  member.Raw("clients", clients.Done()).Raw("prefixes", prefixes.Done());
}

void TopTraffic::ShowTables(Invocation& invocation) const {
  Answer clients{
      .columns = {"MEMBER", "CLIENT", "USER", "REQUESTS/S", "BYTES/S", "READ TIME", "MEMORY"}};
  Answer prefixes{.columns = {"MEMBER", "PREFIX", "REQUESTS/S", "BYTES/S"}};
  std::set<std::string> notes;
  for (const Member& member : members_) {
    const absl::Status& status = member.report.status();
    if (absl::IsPermissionDenied(status)) {
      notes.insert("Clients and prefixes need the role root.");
    } else if (!status.ok() && !absl::IsUnimplemented(status)) {
      notes.insert("Clients and prefixes are unknown for " +
                   FailureOf(member.name, ToStd(status.message())));
    }
    if (!status.ok()) continue;
    for (const client::TrafficRow& row : member.report->clients) {
      clients.rows.push_back({member.name, row.name, row.user.empty() ? "-" : Escaped(row.user),
                              absl::StrCat(PerSecond(row.requests)),
                              HumanBytes(PerSecond(row.bytes)),
                              absl::StrCat(ReadPercent(row), " %"),
                              HumanBytes(static_cast<int64_t>(row.memory_bytes))});
    }
    for (const client::TrafficRow& row : member.report->prefixes) {
      prefixes.rows.push_back({member.name, Escaped(row.name),
                               absl::StrCat(PerSecond(row.requests)),
                               HumanBytes(PerSecond(row.bytes))});
    }
  }
  for (const Answer* const table : {&clients, &prefixes}) {
    if (table->rows.empty()) continue;
    invocation.out() << "\n";
    invocation.writer().Show(*table);
  }
  for (const std::string& note : notes) invocation.out() << "\n" << note << "\n";
}

}  // namespace keelson::kvctl
