#include "cluster/discovery/health_checks.h"

#include "absl/strings/str_cat.h"

namespace keelson::discovery {

void HealthChecks::Set(const std::map<std::string, model::Registration>& instances) {
  std::erase_if(checks_, [&instances](const auto& known) {
    const auto now = instances.find(known.first);
    return now == instances.end() || now->second.check != known.second.instance.check ||
           CheckedUrlOf(now->second) != CheckedUrlOf(known.second.instance);
  });
  for (const auto& [name, instance] : instances) {
    if (checks_.contains(name)) continue;
    Check& check = checks_[name];
    check.instance = instance;
    check.scope.Spawn(Run(check));
  }
}

std::optional<model::CheckResult> HealthChecks::ResultOf(const std::string& name) const {
  const auto found = checks_.find(name);
  return found != checks_.end() ? found->second.result : std::nullopt;
}

agent::Background HealthChecks::Run(Check& check) {
  for (int64_t failures = 0;;) {
    KEELSON_AWAIT_RESULT(probed, probe_(check.instance));
    failures = probed.ok() ? 0 : failures + 1;
    model::CheckResult result{CheckedUrlOf(check.instance)};
    if (!probed.ok())
      result.error =
          absl::StrCat("the check of ", result.url, " fails: ", probed.status().message());
    // A single failure counts only if a second attempt confirms it.
    const absl::Duration pause = absl::Seconds(failures == 1 ? 1 : check.instance.check->interval);
    if (failures != 1 && (!check.result || check.result->error != result.error)) {
      check.result = std::move(result);
      loop_.Post(changed_);
    }
    KEELSON_AWAIT(loop_.Sleep(pause));
  }
}

}  // namespace keelson::discovery
