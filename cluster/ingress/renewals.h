// Decides which certificates are ordered, and when. These functions have no effect.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/model/route_health.h"

namespace keelson::ingress {

// Whether the certificate is valid, and is renewed by its own CA although the setting is
// `acme_url`. That one may be a staging server, which no browser trusts.
bool StaysWithItsCa(const model::Certificate& record, const std::string& acme_url,
                    model::Millis now);

// The setting with the ACME server that gets the next order of `record`.
model::IngressSetting SettingForRenewal(model::IngressSetting setting,
                                        const model::Certificate& record, model::Millis now);

// The revision of the newest setting, zone or binding, any of which may cure a failure.
int64_t CredentialsRevision(const model::ClusterView& view);

// By name: the CredentialsRevision at the start of its last attempt. The record's own revision
// misses a change that a user has made during the attempt.
using TriedCredentials = std::map<std::string, int64_t>;

// The names that need an attempt now. The one that has waited longest comes first.
std::vector<std::string> DueCertificates(const model::ClusterView& view, model::Millis now,
                                         const TriedCredentials& tried = {});

// The certificates whose CA may want them renewed earlier than planned.
std::vector<std::string> AdvisableCertificates(const model::ClusterView& view, model::Millis now);

// A record outlives its route until it expires, so that `down` and `up` cost no order.
std::vector<std::string> UselessCertificates(const model::ClusterView& view, model::Millis now);

// The pause after the order with this number. Let's Encrypt allows five failures an hour.
model::Millis PauseAfterOrder(int64_t orders);

// An order whose finalization was interrupted stays `processing` until it expires, for days.
bool HasStuckOrder(const model::Certificate& record, model::Millis now);

// Spreads certificates over the window. Every leader chooses the same time for a certificate.
model::Millis TimeInWindow(model::Millis start, model::Millis end, const std::string& renewal_id);

}  // namespace keelson::ingress
