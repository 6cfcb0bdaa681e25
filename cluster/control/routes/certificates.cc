#include "cluster/control/routes/certificates.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/ingress/renewals.h"
#include "cluster/model/codec.h"
#include "cluster/model/dns_records.h"
#include "cluster/web/x509.h"

namespace keelson::control {
namespace {

template <typename Record>
client::Txn PutIfUnchanged(const model::ClusterView& view, const std::string& name,
                           const Record& record) {
  const std::string key = model::KeyFor<Record>({name});
  client::Txn txn;
  txn.If(client::Compare::ModRevision(key).Equals(view.RevisionOf(key)))
      .Then(client::Op::Put(key, model::EncodeText(record)));
  return txn;
}

// It also drops the open order, which may be stuck.
client::Txn RenewalRequest(const model::ClusterView& view, const std::string& name,
                           model::Certificate record) {
  const std::string url = IngressSettingOf(view).acme_url;
  if (std::exchange(record.order_server, url) != url) record.orders = 0;
  record.renew = true;
  record.retry_at = 0;
  record.error.reset();
  record.order.reset();
  return PutIfUnchanged(view, name, record);
}

bool IsNeededByRoute(const model::ClusterView& view, const std::string& name) {
  return std::ranges::any_of(TlsNamesOf(view), [&](const std::string& host) {
    return host == name || CertificateNameFor(view, host) == name;
  });
}

std::vector<std::string> CertificatesOfOtherCas(const model::ClusterView& view,
                                                const std::string& acme_url, model::Millis now) {
  std::vector<std::string> names;
  for (const auto& [key, record] : view.records().Of<model::Certificate>()) {
    if (ingress::StaysWithItsCa(record, acme_url, now)) names.push_back(key.name);
  }
  return names;
}

}  // namespace

Future<std::vector<std::string>> AddCertificate(const Context& context, std::string pem) {
  const auto bundle = web::ReadBundle(pem);
  if (!bundle.ok()) co_return Refused(bundle.status());
  if (bundle->fault) co_return Refused(absl::InvalidArgumentError(*bundle->fault));
  model::Certificate record{.source = model::Certificate::Source::kUser,
                            .issuer = bundle->issuer,
                            .begins = absl::ToUnixMillis(bundle->begins),
                            .expires = absl::ToUnixMillis(bundle->expires)};
  if (context.now() < record.begins || context.now() > record.expires) {
    co_return Refused(
        absl::InvalidArgumentError("the certificate has expired, or is not valid yet"));
  }
  std::vector<std::string> names = bundle->names;
  std::erase_if(names, [](const std::string& name) {
    return !model::IsDomainName(name.starts_with("*.") ? name.substr(2) : name);
  });
  if (names.empty())
    co_return Refused(
        absl::InvalidArgumentError("the certificate has no name that a route can have"));
  KEELSON_AWAIT_VALUE(sealed, context.authority->SealSecret(bundle->pem));
  record.for_hosts = {sealed.name, absl::Base64Escape(sealed.content)};
  for (const std::string& name : names) {
    KEELSON_AWAIT_OK(context.client.kv().PutAsync(model::KeyFor<model::Certificate>({name}),
                                                  model::EncodeText(record)));
  }
  co_return std::move(names);
}

std::optional<std::string> WarningOfChain(const std::string& pem) {
  const auto bundle = web::ReadBundle(pem);
  if (!bundle.ok() || !bundle->lacks_issuer) return std::nullopt;
  return absl::StrCat("the files have no intermediate certificate, so only clients that trust \"",
                      bundle->issuer, "\" itself accept this one");
}

Future<Done> RemoveCertificate(const Context& context, std::string name) {
  KEELSON_AWAIT_VALUE(result, context.client.kv().DeleteAsync(client::KeyRange::Key(
                                  model::KeyFor<model::Certificate>({name}))));
  if (result.deleted > 0) co_return Done();
  co_return Refused(
      absl::NotFoundError("there is no certificate for " + name + "; `kvctl cert ls` lists them"));
}

Future<model::Certificate> RenewCertificate(const Context& context, std::string name) {
  int64_t asked_at = 0;
  std::string served;  // It may be a wildcard.
  model::Certificate record;
  bool has_written = false;
  const auto renewed = [&](const model::ClusterView& view) -> Future<GoalState> {
    if (asked_at == 0) served = CertificateNameFor(view, name);
    const auto* const stored = view.records().Find<model::Certificate>({served});
    if (!IsNeededByRoute(view, name) ||
        (stored != nullptr && stored->source == model::Certificate::Source::kUser)) {
      co_return Refused(absl::NotFoundError("no route has an automatic certificate for " + name));
    }
    if (stored == nullptr || view.revision() < asked_at) co_return UnderWay();
    if (asked_at != 0 && stored->error) co_return absl::FailedPreconditionError(*stored->error);
    record = *stored;
    if (asked_at != 0) co_return ReachedIf(!record.renew);
    has_written = true;
    KEELSON_AWAIT_VALUE(result,
                        context.client.kv().CommitAsync(RenewalRequest(view, served, record)));
    if (result.succeeded) asked_at = result.header.revision;
    co_return UnderWay();
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_RESULT(waited, watch.WaitFor(renewed));
  if (!waited.ok()) co_return has_written ? waited.status() : Refused(waited.status());
  const int64_t revision = watch.view().RevisionOf(model::KeyFor<model::Certificate>({served}));
  const auto is_served = [revision](const model::ClusterView& view) -> GoalState {
    const auto problem = ProblemOfProxies(view, revision);
    if (!problem) return Reached();
    return UnderWay{.timeout = absl::Seconds(30),
                    .error = absl::DeadlineExceededError("the certificate is renewed, but " +
                                                         problem->message)};
  };
  KEELSON_AWAIT_OK(watch.WaitFor(is_served));
  co_return record;
}

Future<std::vector<std::string>> FindCertificatesOfOtherCas(const Context& context,
                                                            std::string acme_url) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  std::vector<std::string> names = CertificatesOfOtherCas(view, acme_url, context.now());
  for (const auto& [name, host] : view.hosts()) {
    if (names.empty() || !host.live || !host.info ||
        host.info->features.contains(model::kDnsFeature))
      continue;
    co_return Refused(absl::FailedPreconditionError(
        absl::StrCat("the agent of ", name,
                     " would replace all valid certificates; run `kvctl upgrade` first, "
                     "or add --replace-certificates")));
  }
  co_return std::move(names);
}

Future<Done> ReplaceCertificatesOfOtherCas(const Context& context) {
  for (bool is_complete = false; !std::exchange(is_complete, true);) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context));
    const std::string url = IngressSettingOf(view).acme_url;
    for (const std::string& name : CertificatesOfOtherCas(view, url, context.now())) {
      const model::Certificate record = view.records().Of<model::Certificate>().at({name});
      if (record.renew && record.order_server == url) continue;
      KEELSON_AWAIT_VALUE(result,
                          context.client.kv().CommitAsync(RenewalRequest(view, name, record)));
      is_complete &= result.succeeded;
    }
  }
  co_return Done();
}

Future<model::IngressSetting> EditIngressSetting(const Context& context,
                                                 std::function<void(model::IngressSetting&)> edit) {
  while (true) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context));
    const model::IngressSetting before = IngressSettingOf(view);
    model::IngressSetting setting = before;
    edit(setting);
    if (!before.acme_ca.empty()) setting.former_cas[before.acme_url] = before.acme_ca;
    setting.former_cas.erase(setting.acme_url);
    KEELSON_AWAIT_VALUE(result, context.client.kv().CommitAsync(PutIfUnchanged(view, "", setting)));
    if (result.succeeded) co_return setting;
  }
}

}  // namespace keelson::control
