#include "cluster/ingress/leader.h"

#include <algorithm>
#include <deque>
#include <memory>

#include "absl/strings/str_join.h"
#include "base/try.h"
#include "cluster/ingress/canaries.h"
#include "cluster/ingress/host_plan.h"
#include "cluster/ingress/routes.h"
#include "cluster/model/codec.h"
#include "cluster/targets/definition.h"

namespace keelson::ingress {
namespace {

template <typename Record>
client::Op WriteOf(const std::string& name, const std::optional<Record>& record) {
  const std::string key = model::KeyFor<Record>({name});
  return record ? client::Op::Put(key, model::EncodeText(*record))
                : client::Op::Delete(client::KeyRange::Key(key));
}

template <typename Record>
client::Txn Replacement(const agent::LeaderContext& context, const std::string& name,
                        const std::optional<Record>& record) {
  client::Txn txn;
  txn.If(context.Unchanged(model::KeyFor<Record>({name}))).Then(WriteOf(name, record));
  return txn;
}

bool ProxiesHave(const model::ClusterView& view, int64_t revision) {
  return std::ranges::all_of(view.hosts(), [&](const auto& host) {
    const auto* const report = view.records().Find<model::IngressReport>({.scope = host.first});
    return !host.second.live || (report != nullptr && report->revision >= revision);
  });
}

}  // namespace

agent::Background Leader::Reconcile(const agent::Leadership& leader) {
  for (const std::string& name : DueCertificates(context_.view(), context_.now(), tried_)) {
    if (attempts_.size() < kMaxAttempts && attempts_.insert(name).second)
      scope_.Spawn(RunAttempt(name, leader));
  }
  if (!std::exchange(is_asking_, true)) scope_.Spawn(AskForAdvice(leader));
  std::vector<client::Txn> writes;
  for (const auto& [name, canary] : DecideCanaries(context_.view(), context_.now())) {
    writes.push_back(Replacement(context_, name, canary));
  }
  for (const std::string& name : UselessCertificates(context_.view(), context_.now())) {
    writes.push_back(Replacement<model::Certificate>(context_, name, std::nullopt));
    tried_.erase(name);
  }
  KEELSON_AWAIT_RESULT(routes, WriteRoutes(leader));
  for (const client::Txn& txn : writes) KEELSON_AWAIT(leader.Commit(txn));
  if (routes.ok()) co_return;
  context_.log.Warn("can't publish a route", routes.status());
  KEELSON_AWAIT(context_.Sleep(absl::Seconds(5)));
}

// A longer path is written before a shorter one and deleted after it. Its requests, which may need
// a login, thus never reach the route of the shorter one.
client::Future<client::Done> Leader::WriteRoutes(agent::Leadership leader) {
  constexpr size_t kBatch = 50;
  auto changes = DecideRoutes(context_.view());
  std::deque<std::pair<client::Compare, std::string>> order;
  for (const auto& [name, wanted] : changes) {
    order.emplace(wanted ? order.begin() : order.end(),
                  context_.Unchanged(model::KeyFor<model::Route>({name})), name);
  }
  client::Txn txn;
  for (size_t i = 0; i < std::min(order.size(), kBatch); ++i) {
    std::optional<WantedRoute>& wanted = changes[order[i].second];
    if (wanted && !wanted->users.empty()) {
      const auto seal = [kv = context_.client.kv(), route = &*wanted] {
        return targets::SealValue(kv, absl::StrJoin(route->users, "\n"),
                                  &route->record.for_hosts.emplace());
      };
      KEELSON_AWAIT_OK(workers_.Run(seal));
    }
    txn.If(order[i].first)
        .Then(WriteOf(order[i].second, wanted ? std::optional(wanted->record) : std::nullopt));
  }
  if (!order.empty()) KEELSON_AWAIT_OK(leader.Commit(txn));
  co_return client::Done();
}

// Aborted if it had to create the issuer. The view has the one that has won by the next attempt.
client::Future<model::Issuer> Leader::FindIssuer(std::string name, agent::Leadership leader) {
  if (const auto* const known = context_.view().records().Find<model::Issuer>({name}))
    co_return *known;
  const auto create = [kv = context_.client.kv(), name, now = context_.now()] {
    return NewIssuer(kv, name, now);
  };
  KEELSON_AWAIT_VALUE(issuer, workers_.Run(create));
  client::Txn txn;
  txn.If(client::Compare::CreateRevision(model::KeyFor<model::Issuer>({name})).Equals(0))
      .Then(WriteOf(name, std::optional(issuer)));
  KEELSON_AWAIT_OK(leader.Commit(txn));
  co_return absl::AbortedError("the issuer is new");
}

Attempt Leader::AttemptFor(const std::string& name, const agent::Leadership& leader) const {
  const model::ClusterView& view = context_.view();
  Attempt attempt{
      .name = name, .hosts = ProbedHostsOf(view), .zones = Zones(view), .now = context_.now};
  if (const auto* const stored = view.records().Find<model::Certificate>({name}))
    attempt.record = *stored;
  attempt.setting = SettingForRenewal(IngressSettingOf(view), attempt.record, context_.now());
  // The proxies expect a PROXY header from a trusted host, and the probe sends none.
  const model::ProxySetting& proxy = attempt.setting.proxy;
  for (const auto& [host_name, host] : view.hosts()) {
    if (proxy.proxy_protocol && host.info &&
        std::ranges::count(proxy.trusted_proxies, host.info->address) > 0)
      attempt.setting.probe = false;
  }
  const auto* const served =
      view.records().Find<model::Certificate>({CertificateNameFor(view, name)});
  attempt.is_served = served != nullptr && served->for_hosts;
  attempt.binding = SecretOf(view, model::Issuer::kBindingPrefix + attempt.setting.acme_url);
  const std::string key = model::KeyFor<model::Certificate>({name});
  attempt.save = [key, leader,
                  revision = view.RevisionOf(key)](const model::Certificate& record) mutable {
    client::Txn txn;
    txn.If(client::Compare::ModRevision(key).Equals(revision))
        .Then(client::Op::Put(key, model::EncodeText(record)));
    KEELSON_TRY_VALUE(result, leader.Commit(txn).Get());
    if (!result.succeeded) return absl::AbortedError("the record or the scheduler has changed");
    revision = result.header.revision;
    return absl::OkStatus();
  };
  return attempt;
}

// The time of the next question belongs to the name, so a CA that always wants a renewal at once
// causes only one order in that time.
agent::Background Leader::AskForAdvice(agent::Leadership leader) {
  const std::vector<std::string> names = AdvisableCertificates(context_.view(), context_.now());
  std::erase_if(next_advice_, [this](const auto& one) { return one.second <= context_.now(); });
  for (const std::string& name : names) {
    if (next_advice_.contains(name) || !leader.holds() || attempts_.contains(name)) continue;
    const auto ask = [kv = context_.client.kv(), attempt = AttemptFor(name, leader)] {
      return absl::StatusOr<model::Millis>(FollowAdvice(kv, attempt));
    };
    KEELSON_AWAIT_RESULT(next, workers_.Run(ask));
    next_advice_[name] = next.value_or(0);
  }
  KEELSON_AWAIT(context_.Sleep(absl::Seconds(5)));
  is_asking_ = false;
}

agent::Background Leader::RunAttempt(std::string name, agent::Leadership leader) {
  constexpr int kMaxPolls = 100;
  const bool is_private = model::IsPrivateName(name);
  Attempt attempt = AttemptFor(name, leader);
  tried_[name] = CredentialsRevision(context_.view());
  const std::optional<std::string> former_error = attempt.record.error;
  KEELSON_AWAIT_RESULT(
      issuer, FindIssuer(is_private ? model::Issuer::kCluster : model::Issuer::kAcme, leader));
  absl::Status status = issuer.status();
  if (issuer.ok()) {
    // Any host may get the challenge.
    const int64_t revision = IngressRevisionOf(context_.view());
    for (int poll = 0; poll < kMaxPolls && !is_private && !ProxiesHave(context_.view(), revision);
         ++poll) {
      KEELSON_AWAIT(context_.Sleep(absl::Milliseconds(150)));
    }
    attempt.issuer = *issuer;
    const auto contact = std::make_shared<absl::Status>();
    attempt.on_refused_contact = [contact](const absl::Status& refusal) { *contact = refusal; };
    const auto obtain = [kv = context_.client.kv(), attempt] { return Obtain(kv, attempt); };
    KEELSON_AWAIT_RESULT(obtained, workers_.Run(obtain));
    status = obtained.status();
    if (!contact->ok())
      context_.log.Warn("the CA keeps the former contact; check --acme-email", *contact);
  } else if (!absl::IsAborted(status)) {
    const auto record = [attempt, status] { return RecordFailure(attempt, status); };
    KEELSON_AWAIT(workers_.Run(record));
  }
  if (status.ok()) {
    tried_.erase(name);
    context_.log.Info("obtained a certificate", JsonObject().Text("name", name));
  }
  const bool is_news =
      !status.ok() && !absl::IsAborted(status) && former_error != std::string(status.message());
  if (is_news)
    context_.log.Warn("can't obtain a certificate", status, JsonObject().Text("name", name));
  KEELSON_AWAIT(context_.Sleep(absl::Milliseconds(is_news ? 3000 : 200)));
  attempts_.erase(name);
}

}  // namespace keelson::ingress
