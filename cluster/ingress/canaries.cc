#include "cluster/ingress/canaries.h"

#include "absl/strings/str_cat.h"
#include "cluster/model/spec_hash.h"

namespace keelson::ingress {
namespace {

using model::Canary;

// Whether ready containers of two different kinds serve it, one of them that of `document_hash`.
bool RunsSideBySide(const model::ClusterView& view, const model::ServiceId& service,
                    const std::string& document_hash) {
  std::set<std::string> kinds;
  bool has_new = false;
  for (const auto* const entry : view.TasksOf(service.app)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->slot.service != service || !task.status ||
        !task.status->ready())
      continue;
    kinds.insert(task.allocation->document_hash);
    has_new |= task.allocation->document_hash.starts_with(document_hash);
  }
  return has_new && kinds.size() > 1;
}

// Whether the service returns to a version that was ready before the last good release.
bool IsReturn(const model::AppView& app, const model::RolloutStatus& status,
              const std::string& service, const std::string& document_hash) {
  bool was_ready = false;
  for (const auto& [number, release] : app.releases) {
    const auto spec = release.application.services.find(service);
    if (number > status.good.value_or(0) || status.never_ready.contains(number) ||
        spec == release.application.services.end() ||
        DocumentHash(spec->second, release.application) != document_hash)
      continue;
    was_ready = number != status.good;
  }
  return was_ready;
}

double Percent(int64_t part, int64_t all) {
  return 100.0 * static_cast<double>(part) / static_cast<double>(std::max<int64_t>(all, 1));
}

model::CanaryCounts SumOfHosts(const model::ClusterView& view, const std::string& name,
                               model::Millis started) {
  model::CanaryCounts sum;
  for (const auto& [host, report] : view.records().Of<model::IngressReport>()) {
    const auto found = report.canaries.find(name);
    if (found == report.canaries.end() || found->second.started != started) continue;
    sum.new_requests += found->second.new_requests;
    sum.new_errors += found->second.new_errors;
    sum.new_unanswered += found->second.new_unanswered;
    sum.old_requests += found->second.old_requests;
    sum.old_errors += found->second.old_errors;
    sum.old_unanswered += found->second.old_unanswered;
  }
  return sum;
}

Canary Judged(const model::ClusterView& view, const std::string& name, Canary canary,
              const model::CanarySpec& spec, model::Millis now) {
  constexpr int64_t kMinErrors = 3;
  constexpr int64_t kMinErrorsEarly = 10;  // Many looks at few requests would fail good releases.
  constexpr double kSlowRequests = 25;     // Percent. Some responses are always still on their way.
  const model::CanaryCounts sum = SumOfHosts(view, name, canary.started);
  const bool ended = absl::Milliseconds(now - canary.started) >= spec.duration;
  const double before = Percent(sum.old_errors, sum.old_requests) * (ended ? 1 : 2);
  const bool worse =
      sum.new_errors >= (ended ? kMinErrors : kMinErrorsEarly) &&
      Percent(sum.new_errors, sum.new_requests) > before + static_cast<double>(spec.tolerance);
  if (!ended && !worse) return canary;
  const bool hangs = !worse && sum.new_unanswered >= kMinErrors &&
                     Percent(sum.new_unanswered, sum.new_requests) >
                         2 * Percent(sum.old_unanswered, sum.old_requests) + kSlowRequests;
  canary.state = worse || hangs ? Canary::State::kFailed : Canary::State::kPassed;
  canary.message =
      absl::StrCat(hangs ? sum.new_unanswered : sum.new_errors, " of ", sum.new_requests,
                   " requests to the canary ", hangs ? "got no response" : "failed", ", and ",
                   hangs ? std::max<int64_t>(sum.old_unanswered, 0) : sum.old_errors, " of ",
                   sum.old_requests, " to the former release");
  return canary;
}

}  // namespace

std::map<std::string, std::optional<Canary>> DecideCanaries(const model::ClusterView& view,
                                                            model::Millis now) {
  std::map<std::string, std::optional<Canary>> changes;
  for (const auto& [key, canary] : view.records().Of<Canary>()) {
    const auto app = view.apps().find(canary.app);
    const auto status = app != view.apps().end() ? app->second.status : std::nullopt;
    if (!status || status->release != canary.release || status->attempt != canary.attempt)
      changes[key.name];
  }
  for (const auto& [id, app] : view.apps()) {
    const model::Release* const release = ActiveReleaseOf(app);
    if (release == nullptr || !app.status || app.status->good == release->number) continue;
    for (const auto& [service, spec] : release->application.services) {
      const std::string name = model::ServiceId{id, service}.ToString();
      const std::optional<model::CanarySpec>& settings = spec->canary;
      if (!settings || changes.contains(name)) continue;
      const Canary* const stored = view.records().Find<Canary>({name});
      const std::string hash = DocumentHash(spec, release->application);
      if (stored == nullptr && RunsSideBySide(view, {id, service}, hash)) {
        const bool is_return = IsReturn(app, *app.status, service, hash);
        changes[name] = Canary{id, release->number, app.status->attempt, now,
                               is_return ? Canary::State::kPassed : Canary::State::kRunning};
      }
      if (stored == nullptr || stored->state != Canary::State::kRunning) continue;
      if (const Canary next = Judged(view, name, *stored, *settings, now); next != *stored)
        changes[name] = next;
    }
  }
  return changes;
}

}  // namespace keelson::ingress
