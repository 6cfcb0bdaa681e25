#include "cluster/ingress/renewals.h"

#include <algorithm>

namespace keelson::ingress {

std::vector<std::string> DueCertificates(const model::ClusterView& view, model::Millis now) {
  using model::Certificate;
  const std::string server = IngressSettingOf(view).acme_url;
  std::multimap<model::Millis, std::string> due;
  for (const std::string& name : TlsNamesOf(view)) {
    if (CertificateNameFor(view, name) != name ||
        view.unreadable().contains(model::KeyFor<Certificate>({name})))
      continue;
    const auto* const stored = view.records().Find<Certificate>({name});
    if (stored == nullptr) due.emplace(0, name);
    if (stored == nullptr || stored->source == Certificate::Source::kUser) continue;
    const bool by_acme = stored->source == Certificate::Source::kAcme;
    const bool needed = stored->renew || stored->error || now >= stored->renews() ||
                        (by_acme && stored->acme_url != server);
    if (needed && (now >= stored->retry_at || (by_acme && stored->order_server != server)))
      due.emplace(stored->retry_at, name);
  }
  std::vector<std::string> names;
  names.reserve(due.size());
  for (const auto& [since, name] : due) names.push_back(name);
  return names;
}

std::vector<std::string> UselessCertificates(const model::ClusterView& view, model::Millis now) {
  constexpr model::Millis kHour = 3'600'000;
  const std::set<std::string> used = TlsNamesOf(view);
  std::vector<std::string> names;
  for (const auto& [key, record] : view.records().Of<model::Certificate>()) {
    const bool is_over =
        now > record.expires && (record.orders == 0 || now > record.retry_at + kHour);
    if (is_over && record.source != model::Certificate::Source::kUser && !used.contains(key.name))
      names.push_back(key.name);
  }
  return names;
}

model::Millis PauseAfterOrder(int64_t orders) {
  constexpr model::Millis kMinutes[] = {1, 5, 20, 60, 180, 360, 720};
  return kMinutes[std::clamp<int64_t>(orders, 1, std::ssize(kMinutes)) - 1] * 60'000;
}

}  // namespace keelson::ingress
