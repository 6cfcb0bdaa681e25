#include "cluster/status/member_figures.h"

#include "absl/strings/str_cat.h"

namespace keelson::status {

MemberFigures FiguresOf(const client::MemberStatus& member, const Metrics& metrics,
                        std::optional<absl::Duration> clock_ahead) {
  const std::optional<double> recent = metrics.Sum("keelson_recent_log_sync_seconds");
  MemberFigures figures{
      .applied_index = member.raft_applied_index,
      .used_bytes = member.db_size,
      .sync_seconds =
          recent ? recent : metrics.Quantile("etcd_disk_wal_fsync_duration_seconds", 0.99),
      .syncs_are_recent = recent.has_value(),
      .clock_ahead = clock_ahead};
  const double quota = member.db_size_quota > 0
                           ? static_cast<double>(member.db_size_quota)
                           : metrics.Sum("etcd_server_quota_backend_bytes").value_or(0);
  if (quota > 0) figures.quota_bytes = quota;
  for (const char* const port : {"client", "peer"}) {
    const std::string label = absl::StrCat("port=\"", port, "\"");
    const auto left = metrics.Sum("keelson_certificate_ends_in_seconds", label);
    if (!left) continue;
    figures.certificates.push_back(
        {port, *left, metrics.Sum("keelson_certificate_lifetime_seconds", label)});
  }
  return figures;
}

// An HTTP date is whole seconds, and is cut, not rounded.
std::optional<absl::Duration> ClockAhead(const std::string& date, absl::Time asked,
                                         absl::Time answered) {
  absl::Time theirs;
  std::string error;
  if (!absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT", date, &theirs, &error)) return std::nullopt;
  if (theirs > answered) return theirs - answered;
  if (theirs + absl::Seconds(1) < asked) return theirs + absl::Seconds(1) - asked;
  return absl::ZeroDuration();
}

}  // namespace keelson::status
