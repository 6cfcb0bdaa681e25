#include "kvctl/transfer/follow_protocols.h"

#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/cli/http_get.h"
#include "kvctl/members/doctor_protocols.h"

namespace keelson::kvctl {
namespace {

// etcd keeps these keys apart from its snapshots and watches.
absl::Status CheckHasNoV2Keys(const follow::Side& etcd, const client::TlsOptions& tls) {
  constexpr int kUnauthorized = 401;  // The v2 API has users of its own, so it is in use.
  for (const std::string& endpoint : etcd.endpoints()) {
    const auto page = HttpGet(endpoint, "/v2/keys/", etcd.timeout(), tls);
    const bool has_keys =
        page.ok() ? page->status == kUnauthorized || absl::StrContains(page->body, "\"nodes\"")
                  : absl::IsResourceExhausted(page.status());
    if (!has_keys) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the source (", endpoint, ") has keys of the v2 API, which the target does not get. Copy ",
        "them with a v2 client after a switch with --v3-only"));
  }
  return absl::OkStatus();
}

std::optional<status::Metrics> MetricsOf(const follow::Side& side, const client::TlsOptions& tls) {
  const auto page = HttpGet(side.endpoint(), "/metrics", side.timeout(), tls);
  if (!page.ok() || page->status != 200) return std::nullopt;
  return status::Metrics::Parse(page->body);
}

}  // namespace

absl::Status CheckTargetHasAllProtocols(const follow::Side& source,
                                        const client::TlsOptions& source_tls,
                                        const follow::Side& target,
                                        const client::TlsOptions& target_tls) {
  if (source.is_etcd()) return CheckHasNoV2Keys(source, source_tls);
  const std::optional<status::Metrics> served = MetricsOf(source, source_tls);
  const std::optional<status::Metrics> offered =
      target.is_etcd() ? status::Metrics() : MetricsOf(target, target_tls);
  if (!served || !offered) return absl::OkStatus();
  for (const OptionalProtocol& protocol : kOptionalProtocols) {
    if (served->Sum(protocol.metric) != 1 || offered->Sum(protocol.metric) == 1) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the source serves ", protocol.name, ", and the target does not. ",
        target.is_etcd() ? "" : absl::StrCat("Restart the target with ", protocol.flag, ". "),
        "If no client needs it, pass --v3-only"));
  }
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
