#include "kvctl/transfer/follow_protocols.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/cli/http_get.h"
#include "kvctl/members/doctor_protocols.h"

namespace keelson::kvctl {
namespace {

absl::Status UnknownProtocols(const follow::Side& side, const char* path,
                              const absl::Status& error) {
  return side.Blame(absl::FailedPreconditionError(absl::StrCat(
      "its page ", path, " cannot be read (", error.message(),
      "), so it is unknown whether the target lacks a protocol of the source. Name endpoints that "
      "also serve HTTP. If no client uses the v2 API or ZooKeeper's port, pass --v3-only")));
}

// etcd 3.6 has removed the v2 API, and may serve HTTP on another port.
bool MayHaveV2(follow::Side etcd) {
  const auto status = etcd.Call<etcdserverpb::StatusResponse>("/etcdserverpb.Maintenance/Status",
                                                              etcdserverpb::StatusRequest());
  return !status.ok() || status->version().starts_with("3.4.") ||
         status->version().starts_with("3.5.");
}

// etcd keeps these keys apart from its snapshots and watches.
absl::Status CheckHasNoV2Keys(const follow::Side& etcd, const client::TlsOptions& tls) {
  constexpr int kUnauthorized = 401;  // The v2 API has users of its own, so it is in use.
  absl::Status read = absl::UnknownError("it has no endpoint");
  for (const std::string& endpoint : etcd.endpoints()) {
    const auto page = HttpGet(endpoint, "/v2/keys/", etcd.timeout(), tls);
    if (!read.ok()) read = page.status();
    const bool has_keys =
        page.ok() ? page->status == kUnauthorized || absl::StrContains(page->body, "\"nodes\"")
                  : absl::IsResourceExhausted(page.status());
    if (!has_keys) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the source (", endpoint, ") has keys of the v2 API, which the target does not get. Copy ",
        "them with a v2 client after a switch with --v3-only"));
  }
  if (read.ok() || !MayHaveV2(etcd)) return absl::OkStatus();
  return UnknownProtocols(etcd, "/v2/keys/", read);
}

absl::StatusOr<status::Metrics> MetricsOf(follow::Side side, const client::TlsOptions& tls) {
  absl::Status error;
  for (size_t i = 0; i < side.endpoints().size(); ++i, side.NextMember()) {
    const auto page = HttpGet(side.endpoint(), "/metrics", side.timeout(), tls);
    if (page.ok() && page->status == 200) return status::Metrics::Parse(page->body);
    error = page.ok() ? absl::UnknownError(absl::StrCat("status ", page->status)) : page.status();
  }
  return UnknownProtocols(side, "/metrics", error);
}

}  // namespace

absl::Status CheckTargetHasAllProtocols(const follow::Side& source,
                                        const client::TlsOptions& source_tls,
                                        const follow::Side& target,
                                        const client::TlsOptions& target_tls) {
  if (source.is_etcd()) return CheckHasNoV2Keys(source, source_tls);
  KEELSON_TRY_VALUE(served, MetricsOf(source, source_tls));
  for (const OptionalProtocol& protocol : kOptionalProtocols) {
    if (served.Sum(protocol.metric) != 1) continue;
    if (!target.is_etcd()) {
      KEELSON_TRY_VALUE(offered, MetricsOf(target, target_tls));
      if (offered.Sum(protocol.metric) == 1) continue;
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "the source serves ", protocol.name, ", and the target does not. ",
        target.is_etcd() ? "" : absl::StrCat("Restart the target with ", protocol.flag, ". "),
        "If no client needs it, pass --v3-only"));
  }
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
