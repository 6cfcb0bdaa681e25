#include "kvctl/apps/forecast_view.h"

#include "cluster/model/keys.h"
#include "kvctl/apps/cluster_reader.h"

namespace keelson::kvctl {

model::ClusterView WithApplication(model::ClusterView view, const std::string& app,
                                   const JsonValue& application) {
  model::Release release{.number = 1, .at = MillisNow(), .application = application};
  model::Wanted wanted;
  if (const auto found = view.apps().find(app); found != view.apps().end()) {
    const model::AppView& known = found->second;
    if (!known.releases.empty()) release.number = known.releases.rbegin()->first + 1;
    if (known.wanted) wanted.renewed = known.wanted->renewed;
  }
  wanted.release = release.number;
  const int64_t revision = view.revision() + 1;
  const std::string stored = model::ToJson(release);
  const std::string wish = model::ToJson(wanted);
  view.Apply(model::ReleaseKey(app, release.number), &stored, revision);
  view.Apply(model::WantedKey(app), &wish, revision);
  return view;
}

}  // namespace keelson::kvctl
