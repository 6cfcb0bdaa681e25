// Tells a proxy from the other programs that read the engine's socket, such as dashboards.
#pragma once

#include "cluster/model/service_spec.h"

namespace keelson::schedule {

enum class ProxyRank {
  kUnlikely,  // It has only other ports than those of the web, or is itself behind a proxy.
  kPossible,
  kServesWeb,
};

ProxyRank ProxyRankOf(const model::ServiceSpec& reader);

}  // namespace keelson::schedule
