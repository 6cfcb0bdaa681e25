#include "client/keelson/traffic.h"

#include <algorithm>

#include "client/keelson/internal/ask.h"
#include "client/keelson/internal/endpoint_set.h"
#include "proto/keelson/traffic.pb.h"

namespace keelson::client {
namespace {

TrafficRow ToTrafficRow(const v1::MeasureTrafficResponse::Row& row) {
  return {row.name(),
          row.requests(),
          row.bytes(),
          row.user(),
          absl::Microseconds(row.read_micros()),
          row.memory_bytes()};
}

TrafficReport ToTrafficReport(const v1::MeasureTrafficResponse& response) {
  TrafficReport report;
  for (const auto& row : response.clients()) report.clients.push_back(ToTrafficRow(row));
  for (const auto& row : response.prefixes()) report.prefixes.push_back(ToTrafficRow(row));
  return report;
}

}  // namespace

absl::StatusOr<TrafficReport> Traffic::Measure(const std::string& endpoint, absl::Duration duration,
                                               const CallOptions& call) const {
  const auto address = internal::ParseEndpoint(endpoint, core_->options().tls.wanted());
  if (!address.ok()) return WithOutcome(address.status(), Outcome::kFailed);
  v1::MeasureTrafficRequest request;
  request.set_duration_ms(static_cast<uint32_t>(
      std::clamp<int64_t>(absl::ToInt64Milliseconds(duration), 0, UINT32_MAX)));
  return internal::Await(core_, [&] {
    return internal::Ask<v1::MeasureTrafficResponse>(core_, "/keelson.v1.Traffic/Measure",
                                                     internal::Effect::kReads, request, call,
                                                     ToTrafficReport, *address);
  });
}

}  // namespace keelson::client
