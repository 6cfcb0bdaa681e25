#include "server/audit/audit.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/view.h"
#include "server/access/auth_errors.h"
#include "server/api/methods.h"
#include "server/audit/recorded_call.h"
#include "server/audit/request_names.h"

namespace keelson::server {

bool IsDenial(const absl::Status& status) {
  if (absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status)) return true;
  if (!absl::IsInvalidArgument(status) && !absl::IsUnknown(status)) return false;
  const absl::Status denials[] = {errors::UserNameEmpty(), errors::AuthFailed(),
                                  errors::AuthRevisionOld(), errors::UserWithoutPassword()};
  return std::find(std::begin(denials), std::end(denials), status) != std::end(denials);
}

Audit::~Audit() {
  world_.loop.Cancel(timer_);
  if (!lines_.empty()) WriteOut();
}

void Audit::Extend(Methods& methods) {
  for (const Method* method : methods.All()) {
    const AuditRow& row = AuditRowOf(method->path);
    methods.Surround(method->path,
                     [this, &row](std::shared_ptr<Call> call, std::string_view request,
                                  const Methods::Start& go_on) {
                       go_on(Recorded(*this, row, std::move(call), request), request);
                     });
  }
}

bool Audit::IsRecorded(bool changes) const {
  return calls_ == Calls::kAll || (calls_ == Calls::kChanges && changes);
}

void Audit::Record(const Entry& entry) {
  const bool denied = !entry.status.ok() && IsDenial(entry.status);
  if (!denied && !IsRecorded(entry.changes)) return;
  lines_.append("{\"ts\":\"");
  AppendTime();
  lines_.append("\",\"who\":");
  AppendAuditText(entry.who.name, &lines_);
  if (!entry.who.name.empty()) {
    absl::StrAppend(&lines_, ",\"proof\":\"", ToAbsl(entry.who.proof), "\"");
  }
  absl::StrAppend(&lines_, ",\"from\":\"", ToAbsl(entry.peer), "\",\"method\":\"",
                  ToAbsl(entry.method), "\"", ToAbsl(entry.names));
  if (entry.status.ok()) {
    lines_.append(",\"allowed\":true,\"code\":\"OK\"}\n");
  } else {
    absl::StrAppend(&lines_, ",\"allowed\":", denied ? "false" : "true", ",\"code\":\"",
                    absl::StatusCodeToString(entry.status.code()), "\",\"error\":");
    AppendAuditText(ToStd(entry.status.message()), &lines_);
    lines_.append("}\n");
  }
  if (lines_.size() >= kGatherBytes) return WriteOut();
  if (timer_ != 0) return;
  timer_ = world_.loop.After(kGather, [this] {
    timer_ = 0;
    if (!lines_.empty()) WriteOut();
  });
}

void Audit::Record(const AuditedCall& call) {
  constexpr size_t kMaxKeys = 16;
  if (!IsRecorded(call.changes) && !IsDenial(call.status)) return;
  const bool is_list = call.keys.size() > 1;
  std::string names;
  for (size_t i = 0; i < std::min(call.keys.size(), kMaxKeys); ++i) {
    names.append(i > 0 ? "," : is_list ? ",\"keys\":[" : ",\"key\":");
    AppendAuditText(call.keys[i], &names);
  }
  if (is_list) absl::StrAppend(&names, "],\"key_count\":", call.keys.size());
  Record(Entry{call.method,
               call.peer,
               {std::string(call.who), call.proof},
               names,
               call.status,
               call.changes});
}

// Most lines share their second with the one before.
void Audit::AppendTime() {
  constexpr int64_t kMicros = 1'000'000;
  constexpr size_t kDigits = 6;
  const int64_t now = world_.now_micros();
  if (now / kMicros != second_) {
    second_ = now / kMicros;
    second_text_ =
        absl::FormatTime("%Y-%m-%dT%H:%M:%S.", absl::FromUnixSeconds(second_), absl::UTCTimeZone());
  }
  lines_.append(second_text_);
  char digits[kDigits];
  auto rest = static_cast<uint32_t>(now % kMicros);
  for (size_t i = kDigits; i > 0; rest /= 10) digits[--i] = static_cast<char>('0' + rest % 10);
  lines_.append(digits, kDigits);
  lines_.push_back('Z');
}

void Audit::WriteOut() {
  world_.write(lines_);
  lines_.clear();
}

}  // namespace keelson::server
