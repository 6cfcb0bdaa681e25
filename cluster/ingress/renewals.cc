#include "cluster/ingress/renewals.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "base/crc32c.h"
#include "cluster/model/dns_records.h"

namespace keelson::ingress {
namespace {

using model::Certificate;

constexpr model::Millis kMillisPerHour = 3'600'000;

std::set<std::string> ServedCertificates(const model::ClusterView& view) {
  std::set<std::string> names;
  for (const std::string& host : TlsNamesOf(view)) names.insert(CertificateNameFor(view, host));
  return names;
}

// A name waits for the wildcard of another route, and gets its own certificate if that one fails.
std::set<std::string> WantedCertificates(const model::ClusterView& view, model::Millis now) {
  const std::set<std::string> hosts = TlsNamesOf(view);
  std::set<std::string> names;
  for (const std::string& host : hosts) {
    const std::string wildcard = model::WildcardOver(host);
    const auto* const shared = view.records().Find<Certificate>({wildcard});
    const bool fails = shared != nullptr && shared->error;
    const bool is_first_order =
        hosts.contains(wildcard) && (shared == nullptr || !shared->for_hosts);
    const std::string served = CertificateNameFor(view, host);
    const auto* const own = view.records().Find<Certificate>({host});
    if (!is_first_order || fails || host == wildcard || (own != nullptr && own->for_hosts))
      names.insert(served);
    if (served == wildcard && fails &&
        now > shared->expires - (shared->expires - shared->begins) / 6)
      names.insert(host);
  }
  return names;
}

}  // namespace

int64_t CredentialsRevision(const model::ClusterView& view) {
  int64_t newest = view.RevisionOf(model::KeyFor<model::IngressSetting>({}));
  for (const auto& [key, zone] : view.records().Of<model::DnsZone>())
    newest = std::max(newest, view.RevisionOf(model::KeyFor<model::DnsZone>(key)));
  for (const auto& [key, issuer] : view.records().Of<model::Issuer>()) {
    if (key.name.starts_with(model::Issuer::kBindingPrefix))
      newest = std::max(newest, view.RevisionOf(model::KeyFor<model::Issuer>(key)));
  }
  return newest;
}

model::IngressSetting SettingForRenewal(model::IngressSetting setting, const Certificate& record,
                                        model::Millis now) {
  // A request that the present CA keeps refusing must not let the certificate expire.
  const bool is_asked_for = record.renew && record.order_server == setting.acme_url &&
                            !(record.error && now >= record.renews());
  if (!StaysWithItsCa(record, setting.acme_url, now) || is_asked_for) return setting;
  setting.acme_url = record.acme_url;
  setting.acme_ca = setting.former_cas[record.acme_url];
  return setting;
}

bool StaysWithItsCa(const Certificate& record, const std::string& acme_url, model::Millis now) {
  // No browser trusts a staging server, so its certificate is not worth keeping.
  return record.source == Certificate::Source::kAcme && now < record.expires &&
         !record.acme_url.empty() && record.acme_url != acme_url &&
         !absl::StrContains(record.acme_url, "staging");
}

std::vector<std::string> DueCertificates(const model::ClusterView& view, model::Millis now,
                                         const TriedCredentials& tried) {
  const model::IngressSetting setting = IngressSettingOf(view);
  const int64_t credentials = CredentialsRevision(view);
  std::multimap<model::Millis, std::string> due;
  for (const std::string& name : WantedCertificates(view, now)) {
    const std::string key = model::KeyFor<Certificate>({name});
    if (view.unreadable().contains(key)) continue;
    const auto* const stored = view.records().Find<Certificate>({name});
    if (stored == nullptr) due.emplace(0, name);
    if (stored == nullptr || stored->source == Certificate::Source::kUser) continue;
    const bool by_acme = stored->source == Certificate::Source::kAcme;
    const std::string server = SettingForRenewal(setting, *stored, now).acme_url;
    const bool needed = stored->renew || stored->error || now >= stored->renews() ||
                        (by_acme && stored->acme_url != server);
    const int64_t failed_with = tried.contains(name) ? tried.at(name) : view.RevisionOf(key);
    const bool may_succeed_now =
        by_acme && (stored->order_server != server ||
                    (stored->error && std::min(failed_with, view.RevisionOf(key)) < credentials));
    if (needed && (now >= stored->retry_at || may_succeed_now)) due.emplace(stored->retry_at, name);
  }
  std::vector<std::string> names;
  names.reserve(due.size());
  for (const auto& [since, name] : due) names.push_back(name);
  return names;
}

std::vector<std::string> AdvisableCertificates(const model::ClusterView& view, model::Millis now) {
  std::vector<std::string> names;
  for (const std::string& name : ServedCertificates(view)) {
    const auto* const stored = view.records().Find<Certificate>({name});
    if (stored != nullptr && stored->source == Certificate::Source::kAcme && stored->for_hosts &&
        !stored->renew && !stored->error && now < stored->renews())
      names.push_back(name);
  }
  return names;
}

std::vector<std::string> UselessCertificates(const model::ClusterView& view, model::Millis now) {
  std::set<std::string> used = TlsNamesOf(view);
  used.merge(ServedCertificates(view));
  std::vector<std::string> names;
  for (const auto& [key, record] : view.records().Of<Certificate>()) {
    const bool is_over =
        now > record.expires && (record.orders == 0 || now > record.retry_at + kMillisPerHour);
    if (is_over && record.source != Certificate::Source::kUser && !used.contains(key.name))
      names.push_back(key.name);
  }
  return names;
}

model::Millis PauseAfterOrder(int64_t orders) {
  constexpr model::Millis kMinutes[] = {1, 5, 20, 60, 180, 360, 720};
  return kMinutes[std::clamp<int64_t>(orders, 1, std::ssize(kMinutes)) - 1] * 60'000;
}

bool HasStuckOrder(const Certificate& record, model::Millis now) {
  return record.order && now - record.order_since.value_or(now) > kMillisPerHour;
}

model::Millis TimeInWindow(model::Millis start, model::Millis end, const std::string& renewal_id) {
  constexpr uint32_t kSteps = 1000;
  return start + (end - start) / kSteps * (Crc32c(renewal_id) % kSteps);
}

}  // namespace keelson::ingress
