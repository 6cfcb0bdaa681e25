#include "kvctl/members/survey.h"

#include <algorithm>

#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "base/worker_pool.h"
#include "cluster/status/member_figures.h"
#include "kvctl/cli/http_get.h"
#include "kvctl/cli/settings.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

void Ask(const Invocation& invocation, const SurveyOptions& options, MemberFacts& facts) {
  const client::Maintenance maintenance = invocation.client().maintenance();
  const client::CallOptions call{.timeout = invocation.flags().Duration("dial-timeout")};
  const auto status = maintenance.Status(facts.endpoint, call);
  if (status.ok()) {
    facts.status = *status;
  } else {
    facts.error = PlainFailure(std::string(status.status().message()));
    return;
  }
  if (options.health) facts.health = maintenance.Health(facts.endpoint, call);
  const absl::Time asked = absl::Now();
  const auto page = HttpGet(facts.endpoint, "/metrics", call.timeout, TlsOf(invocation.flags()));
  if (!page.ok() || page->status != 200) return;
  facts.metrics = status::Metrics::Parse(page->body);
  facts.clock_ahead = status::ClockAhead(page->date, asked, absl::Now());
}

// The members may have new addresses, or stand behind forwarded ports.
void AskAtGivenEndpoints(const Invocation& invocation, const SurveyOptions& options,
                         std::vector<MemberFacts>& all) {
  std::vector<MemberFacts> given = SurveyOtherEndpoints(invocation, options, all);
  for (MemberFacts& facts : all) {
    const auto found = std::ranges::find_if(given, [&facts](const MemberFacts& one) {
      return one.status && one.status->header.member_id == facts.member.id;
    });
    if (found == given.end()) continue;
    found->member = facts.member;
    facts = *found;
  }
}

}  // namespace

std::optional<std::string> StallCause(const client::MemberStatus& status) {
  for (absl::string_view error : status.errors) {
    if (absl::ConsumePrefix(&error, "keelson: the member is stalled: ")) return std::string(error);
  }
  return std::nullopt;
}

std::string MemberFacts::name() const {
  if (!member.name.empty()) return member.name;
  return endpoint.empty() ? HexId(member.id) : endpoint;
}

std::vector<MemberFacts> Survey(const Invocation& invocation, const SurveyOptions& options) {
  std::vector<MemberFacts> all;
  const auto members = invocation.client().cluster().List({.linearizable = false});
  if (members.ok()) {
    for (const client::Member& member : members->members) {
      MemberFacts facts{.member = member};
      if (!member.client_urls.empty()) facts.endpoint = member.client_urls[0];
      if (facts.endpoint.rfind("http://", 0) == 0) facts.endpoint.erase(0, 7);
      all.push_back(std::move(facts));
    }
  } else {
    for (const std::string& endpoint : invocation.endpoints()) {
      all.push_back({.endpoint = endpoint});
    }
  }
  RunInParallel(all.size(), [&](size_t i) {
    if (all[i].endpoint.empty()) {
      all[i].error = "it has never started";
    } else {
      Ask(invocation, options, all[i]);
    }
  });
  const auto responds = [](const MemberFacts& one) { return one.status.has_value(); };
  if (members.ok() && std::ranges::none_of(all, responds))
    AskAtGivenEndpoints(invocation, options, all);
  return all;
}

std::vector<MemberFacts> SurveyOtherEndpoints(const Invocation& invocation,
                                              const SurveyOptions& options,
                                              const std::vector<MemberFacts>& asked) {
  std::vector<MemberFacts> others;
  for (const std::string& endpoint : invocation.endpoints()) {
    if (std::ranges::count(asked, endpoint, &MemberFacts::endpoint) == 0)
      others.push_back({.endpoint = endpoint});
  }
  RunInParallel(others.size(), [&](size_t i) { Ask(invocation, options, others[i]); });
  return others;
}

}  // namespace keelson::kvctl
