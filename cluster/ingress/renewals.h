// Decides which certificates are ordered, and when. These functions have no effect.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/route_health.h"

namespace keelson::ingress {

// The names that need an attempt now. The one that has waited longest comes first.
std::vector<std::string> DueCertificates(const model::ClusterView& view, model::Millis now);

// A record outlives its route until it expires, so that `down` and `up` cost no order.
std::vector<std::string> UselessCertificates(const model::ClusterView& view, model::Millis now);

// The pause after the order with this number. Let's Encrypt allows five failures an hour.
model::Millis PauseAfterOrder(int64_t orders);

}  // namespace keelson::ingress
