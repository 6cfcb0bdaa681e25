#include "cluster/backup/metrics.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/backup_target.h"

namespace keelson::backup {
namespace {

std::string LabelValue(const std::string& text) {
  return absl::StrCat(
      "\"", absl::StrReplaceAll(text, {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}}), "\"");
}

}  // namespace

std::string MetricsOf(const model::ClusterView& view, model::Millis now) {
  std::map<std::string, std::string> gauges;
  std::string labels;
  const auto add = [&](const char* suffix, const char* help, const absl::AlphaNum& value) {
    const std::string name = absl::StrCat("keelson_", suffix);
    std::string& text = gauges[name];
    if (text.empty())
      text = absl::StrCat("# HELP ", name, " ", help, "\n# TYPE ", name, " gauge\n");
    absl::StrAppend(&text, name, labels, " ", value, "\n");
  };
  const auto age = [now](model::Millis time) { return absl::StrCat((now - time) / 1000); };
  for (const auto& [app, records] : view.apps()) {
    model::BackupCoverage coverage = CoverageOf(view, app);
    for (const std::string& name : coverage.unmounted) coverage.volumes.try_emplace(name);
    for (const auto& [name, volume] : coverage.volumes) {
      if (volume.data.ephemeral && !volume.rule) continue;
      labels =
          absl::StrCat("{application=", LabelValue(app.str()), ",volume=", LabelValue(name), "}");
      add("volume_backup_configured", "Whether the volume is to be backed up.",
          volume.rule ? 1 : 0);
      add("volume_backup_age_seconds",
          "The age of the last good backup; infinite if there is none.",
          volume.LastGood() ? age(volume.newest->time) : "+Inf");
      if (!volume.rule) continue;
      add("volume_backup_failures", "The failed backups since the last good one.",
          volume.failed ? volume.failed->failures : 0);
      if (volume.drill)
        add("volume_drill_failures", "The failed drills since the last good one.",
            volume.drill->failures);
    }
  }
  for (const auto& [target, status] : view.records().Of<model::StoreBackupStatus>()) {
    labels = absl::StrCat("{target=", LabelValue(target.name), "}");
    add("cluster_backup_age_seconds", "The age of the last backup of the store and the releases.",
        status.saved ? age(*status.saved) : "+Inf");
    add("cluster_backup_failures", "The failed backups since that one.", status.failures);
  }
  std::string all;
  for (const auto& [name, text] : gauges) all += text;
  return all;
}

}  // namespace keelson::backup
