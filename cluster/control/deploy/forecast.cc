#include "cluster/control/deploy/forecast.h"

#include <utility>

#include "base/check.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/forecast.h"
#include "cluster/schedule/release_changes.h"

namespace keelson::control {

model::ClusterView ForecastDeployment(model::ClusterView view, const model::AppId& app,
                                      const model::ApplicationSpec& spec, model::Millis now,
                                      const std::set<std::string>& recreated) {
  model::Release release{.number = 1, .at = now, .application = spec};
  schedule::MarkDropAsIntended(&release);
  // No time passes in a forecast.
  for (auto& [name, service] : release.application.services) {
    model::ServiceSpec immediate = *service;
    immediate.deploy.update_config.delay = immediate.deploy.update_config.monitor = {};
    if (immediate != *service) service = std::move(immediate);
  }
  model::DesiredState desired;
  if (const auto found = view.apps().find(app); found != view.apps().end()) {
    const model::AppView& known = found->second;
    if (!known.releases.empty()) release.number = known.releases.rbegin()->first + 1;
    if (known.desired) desired.renewed = known.desired->renewed;
  }
  RecoverRenewals(view, spec, &desired);
  for (const std::string& service : recreated) ++desired.renewed[service];
  desired.release = release.number;
  const int64_t revision = view.revision() + 1;
  const std::string release_json = model::ToJson(release);
  const std::string desired_json = model::ToJson(desired);
  absl::Status applied =
      view.Apply(model::ReleaseKey(app, release.number), &release_json, revision);
  applied.Update(view.Apply(model::DesiredStateKey(app), &desired_json, revision));
  KEELSON_CHECK(applied.ok(), "a record that was just written can be read");
  return schedule::Forecast(std::move(view), now);
}

}  // namespace keelson::control
