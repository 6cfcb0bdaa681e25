#include "cluster/backup/catalog.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "base/check.h"
#include "cluster/model/codec.h"

namespace keelson::backup {
namespace {

using model::Millis;
using model::VolumeBackup;
using HostPart = std::pair<Millis, std::string>;

// Followed by a slot. Older backups have no such tags.
constexpr std::string_view kHostnameTag = "hostname:";

HostPart HostPartOf(const VolumeBackup& backup) { return {backup.time, backup.record.host}; }

template <typename Backup, typename Visit>
void ForEachTag(Backup& backup, Visit visit) {
  visit("time", backup.time);
  visit("volume", backup.volume);
  visit("host", backup.record.host);
  visit("owner", backup.record.owner);
  visit("kind", backup.record.kind);
  visit("path", backup.record.path);
  visit("generation", backup.record.generation);
  visit("mount", backup.mount);
  visit("method", backup.method);
  visit("release", backup.release);
  visit(kPartsTag, backup.parts);
  visit("bytes", backup.bytes);
  visit("entry", backup.entry);
  visit("mode", backup.mode);
  visit("uid", backup.uid);
  visit("gid", backup.gid);
}

bool ReadTag(const std::string& text, int64_t* value) { return absl::SimpleAtoi(text, value); }

template <typename T>
bool ReadTag(const std::string& text, T* value) {
  const auto read = model::Decode<T>(JsonValue::Text(text));
  if (read.ok()) *value = *read;
  return read.ok();
}

// A volume that starts empty by mistake must not push the last backup of its data out.
std::set<Millis> RetainedOf(const Catalog& history, const model::Retention& keep, Millis now) {
  constexpr Millis kFormerGenerationStays = int64_t{30} * 24 * 3'600'000;
  std::set<Millis> times;
  for (const VolumeBackup& backup : history) times.insert(backup.time);
  std::set<Millis> kept = Retained(times, keep);
  for (size_t i = 1; i < history.size(); ++i) {
    if (history[i].record.generation != history[i - 1].record.generation &&
        now - history[i].record.generation < kFormerGenerationStays)
      kept.insert(history[i - 1].time);
  }
  return kept;
}

std::set<HostPart> RetainedParts(const Catalog& backups, const model::BackupCoverage& coverage,
                                 Millis now) {
  std::map<std::string, Catalog> histories;
  for (const VolumeBackup& backup : backups) histories[backup.volume].push_back(backup);
  std::set<HostPart> kept;
  for (const auto& [name, history] : histories) {
    const auto volume = coverage.volumes.find(name);
    const bool has_rule = volume != coverage.volumes.end() && volume->second.rule;
    const std::set<Millis> times = RetainedOf(
        history,
        has_rule ? *volume->second.rule->keep : model::Retention{.last = std::ssize(history)}, now);
    KEELSON_CHECK(*times.rbegin() >= history.back().time,
                  "retention keeps the newest backup of each volume");
    for (const VolumeBackup& backup : history) {
      if (times.contains(backup.time)) kept.insert(HostPartOf(backup));
    }
  }
  return kept;
}

}  // namespace

restic::Tags TagsOf(const VolumeBackup& backup) {
  restic::Tags tags = {{"backup", model::BackupName(backup.time)}};
  ForEachTag(backup,
             [&](const char* name, const auto& value) { tags[name] = model::Encode(value).text; });
  for (const auto& [slot, hostname] : backup.record.hostnames)
    tags[std::string(kHostnameTag) + slot] = hostname;
  return tags;
}

Catalog ReadSnapshots(const std::vector<restic::Snapshot>& snapshots) {
  Catalog all;
  for (const restic::Snapshot& snapshot : snapshots) {
    VolumeBackup backup{.snapshot = snapshot.id};
    bool valid = true;
    ForEachTag(backup, [&](const char* name, auto& value) {
      if (name == std::string_view(kPartsTag) && !snapshot.tags.contains(name)) name = kPartialTag;
      valid = valid && snapshot.tags.contains(name) && ReadTag(snapshot.tags.at(name), &value);
    });
    for (const auto& [tag, value] : snapshot.tags) {
      if (tag.starts_with(kHostnameTag))
        backup.record.hostnames[tag.substr(kHostnameTag.size())] = value;
    }
    if (valid && backup.entry != ".." && backup.entry.find('/') == std::string::npos)
      all.push_back(std::move(backup));
  }
  absl::c_stable_sort(all, [](const auto& a, const auto& b) { return a.time < b.time; });
  return all;
}

Catalog CompleteIn(const Catalog& all) {
  std::map<HostPart, std::set<std::string>> arrived;
  for (const VolumeBackup& backup : all) arrived[HostPartOf(backup)].insert(backup.volume);
  Catalog complete = all;
  std::erase_if(complete, [&](const VolumeBackup& backup) {
    return std::ssize(arrived[HostPartOf(backup)]) < backup.parts;
  });
  return complete;
}

std::vector<std::string> Expired(const Catalog& all, const model::BackupCoverage& coverage,
                                 Millis now) {
  std::set<HostPart> kept = RetainedParts(CompleteIn(all), coverage, now);
  kept.merge(RetainedParts(all, coverage, now));
  std::vector<std::string> expired;
  for (const VolumeBackup& backup : all) {
    if (!kept.contains(HostPartOf(backup))) expired.push_back(backup.snapshot);
  }
  KEELSON_CHECK(all.empty() || expired.size() < all.size(), "retention never empties a repository");
  return expired;
}

}  // namespace keelson::backup
