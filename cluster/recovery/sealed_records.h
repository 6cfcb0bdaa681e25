// The records with a secret that a new cluster cannot make again: webhooks, the certificates that
// users have added, the CA of private names, and the credentials of providers. They are sealed
// under the cluster's secret, so the store gets their keys, sealed for the recovery file, before
// each of its backups.
#pragma once

#include <string>

#include "cluster/model/cluster_view.h"
#include "cluster/model/event_records.h"
#include "cluster/model/ingress_records.h"

namespace keelson::recovery {

// Followed by TARGET. The value is a JSON object with the key of each secret, in base64.
inline constexpr char kRecoveryKeys[] = "/keelson/places/_derived/recovery-keys/";

// Calls `visit(description, key, record, secret)` with a copy of each record and its secret member.
template <typename Visit>
void ForEachSealedRecord(const model::ClusterView& view, Visit visit) {
  using model::Certificate, model::Issuer, model::KeyFor, model::Webhook;
  for (auto [key, record] : view.records().Of<Issuer>()) {
    if (key.name == Issuer::kCluster)
      visit("the CA of private names", KeyFor<Issuer>(key), record, record.for_managers);
    if (key.name.starts_with(Issuer::kDnsPrefix) || key.name.starts_with(Issuer::kBindingPrefix))
      visit("the credentials " + key.name, KeyFor<Issuer>(key), record, record.for_managers);
  }
  for (const auto& [key, stored] : view.records().Of<Certificate>()) {
    if (stored.source != Certificate::Source::kUser) continue;
    if (Certificate record = stored; record.for_hosts)
      visit("the certificate of " + key.name, KeyFor<Certificate>(key), record, *record.for_hosts);
  }
  for (auto [key, record] : view.records().Of<Webhook>())
    visit("the webhook " + key.name, KeyFor<Webhook>(key), record, record.for_managers);
}

}  // namespace keelson::recovery
