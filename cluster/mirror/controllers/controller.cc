#include "cluster/mirror/controllers/controller.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/mirror/controllers/conversions.h"
#include "cluster/mirror/controllers/mutants.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/mirror/controllers/transitions.h"

namespace keelson::mirror {
namespace {

using model::Mirror;

// The newest record of each mirror that a host has saved. Null for one that only the store has.
std::map<std::string, const Mirror*> SavedRecords(const Situation& situation) {
  std::map<std::string, const Mirror*> saved;
  for (const auto& [key, mirror] : situation.view.records().Of<Mirror>()) saved[key.name] = nullptr;
  for (const auto& [key, host] : situation.view.records().Of<model::MirrorHost>()) {
    for (const auto& [name, report] : host.mirrors) {
      const Mirror*& newest = saved[name];
      if (newest == nullptr || report.saved.record.version > newest->version)
        newest = &report.saved.record;
    }
  }
  return saved;
}

std::optional<std::string> FirstSilentHost(const Situation& situation, const Mirror& mirror) {
  for (const std::string& host : mirror.hosts()) {
    const model::MirrorHost* const report = FindMirrorHost(situation.view, host);
    if (report == nullptr || report->store != situation.store) return host;
  }
  // In a store that went back under its old id, an old report looks like a new one.
  if (mirror.store == situation.store && situation.awaits_hosts) return "a host";
  return std::nullopt;
}

// A record has an effect only after one of the hosts of its predecessor has saved it. So if all
// hosts of the newest saved record have reported, no later one has had any. A later record in the
// store is dropped: a leader may have written it from its view of the former store.
std::optional<MirrorChange> Recover(const Situation& situation, const Mirror* stored,
                                    const Mirror* saved) {
  if (saved == nullptr || (kMutantRestoredMirrorTrusted && stored != nullptr)) saved = stored;
  const Mirror& latest = stored != nullptr && stored->version >= saved->version ? *stored : *saved;
  std::optional<std::string> silent = FirstSilentHost(situation, *saved);
  if (!silent) silent = FirstSilentHost(situation, latest);
  if (silent && !kMutantRestoredMirrorTrusted) {
    Mirror waiting = latest;
    waiting.store.reset();
    waiting.problem = absl::StrCat("the store was restored, and ", *silent,
                                   " has not reported yet whether it has newer data");
    if (stored != nullptr && waiting == *stored) return std::nullopt;
    return MirrorChange{waiting, *waiting.problem};
  }
  Mirror next = *saved;
  next.epoch = next.version = latest.Next(situation.now).version;
  next.store = situation.store;
  next.removed = next.removed || !next.formatted;
  next.reversible = false;
  next.handing_over.reset();
  next.problem.reset();
  return MirrorChange{next, "its hosts have reported to the restored store"};
}

// The search begins at a varying number, in case a restored store has forgotten a mirror.
std::optional<int64_t> FreeNumber(const Situation& situation) {
  std::set<int64_t> used;
  for (const auto& [key, mirror] : situation.view.records().Of<Mirror>())
    used.insert(mirror.number);
  for (int64_t i = 0; i < Mirror::kNumbers; ++i) {
    const int64_t number = (situation.now + i) % Mirror::kNumbers;
    if (!used.contains(number)) return number;
  }
  return std::nullopt;
}

Mirror NewMirror(const Situation& situation, const std::string& name, const model::AppId& app,
                 const std::string& host) {
  const std::optional<int64_t> number = FreeNumber(situation);
  Mirror mirror{.app = app,
                .number = number.value_or(0),
                .bytes = DesiredBytesOf(situation.view, app),
                .store = situation.store,
                .primary = host};
  mirror.version = mirror.term = mirror.pairing = mirror.epoch = situation.now;
  const MirrorPlacement placement(situation.view, name, mirror);
  const absl::StatusOr<std::string> copy = placement.ChooseCopy();
  if (!number) {
    mirror.problem = absl::StrCat("the cluster has its limit of ", Mirror::kNumbers, " mirrors");
  } else if (const auto objection = placement.ImageObjection(host)) {
    mirror.problem = absl::StrCat(host, " ", *objection);
  } else if (!copy.ok()) {
    mirror.problem = std::string(copy.status().message());
  } else {
    mirror.copy = *copy;
  }
  return mirror;
}

// Adds at most one mirror, so that the choices for the next one take it into account.
void AddWantedMirror(const Situation& situation, std::map<std::string, MirrorChange>& changes) {
  constexpr size_t kMaxAppInName = 36;
  std::set<std::pair<model::AppId, std::string>> wanted;
  for (const auto& [key, host] : situation.view.records().Of<model::MirrorHost>()) {
    for (const model::AppId& app : host.wanted) wanted.emplace(app, key.scope);
  }
  for (const Conversion& conversion : PendingConversions(situation.view)) {
    // A host closes a mirror that stays empty, so none is created while the conversion waits.
    if (conversion.into_mirror && !conversion.error && !conversion.must_wait)
      wanted.emplace(conversion.app, conversion.host);
  }
  for (const auto& [app, host] : wanted) {
    if (!situation.view.IsLive(host) || OpenMirrorOf(situation.view, app, host)) continue;
    const std::string name =
        absl::StrCat(app.str().substr(0, kMaxAppInName), "-", absl::Hex(situation.now));
    if (FindMirror(situation.view, name) != nullptr) return;
    changes[name] = {NewMirror(situation, name, app, host), "volumes need a second copy"};
    return;
  }
}

}  // namespace

std::map<std::string, MirrorChange> DecideMirrors(const Situation& situation) {
  std::map<std::string, MirrorChange> changes;
  for (const auto& [name, saved] : SavedRecords(situation)) {
    const Mirror* const stored = FindMirror(situation.view, name);
    const bool is_valid =
        stored != nullptr && stored->store == situation.store &&
        (saved == nullptr || saved->store != situation.store || saved->version <= stored->version);
    auto change = is_valid ? Advance(situation, name, *stored) : Recover(situation, stored, saved);
    if (change) changes[name] = *std::move(change);
  }
  if (!situation.awaits_hosts) AddWantedMirror(situation, changes);
  return changes;
}

std::map<std::string, model::Volume> DecideVolumes(const Situation& situation) {
  std::map<std::string, model::Volume> changes;
  for (const auto& [name, volume] : situation.view.resources().volumes()) {
    if (!volume.mirror || volume.removed) continue;
    const Mirror* const mirror = FindMirror(situation.view, *volume.mirror);
    if (mirror == nullptr || mirror->store != situation.store) continue;
    const std::string& host = mirror->host_of_volumes();
    bool differs = volume.host != host;
    // After a restore, that host may remember another record of the same generation.
    if (const auto state = situation.view.hosts().find(host);
        state != situation.view.hosts().end() && state->second.info) {
      const auto& known = state->second.info->volume_records;
      const auto own = known.find(name);
      differs |= own != known.end() && own->second.generation == volume.generation &&
                 own->second.host != host;
    }
    // A removal that the scheduler has not recorded yet would be lost in the next generation.
    if (!differs || NewestVolume(situation.view, name).value_or(volume).removed) continue;
    model::Volume& next = changes[name] = volume;
    next.host = host;
    next.adopted = false;
    next.copied = true;
    // Not the time: a later generation that a restored store has forgotten must stay newer.
    ++next.generation;
  }
  return changes;
}

bool HasRetiredMirror(const model::ClusterView& view, const std::string& name,
                      const std::string& host) {
  const model::Mirror* const record = FindMirror(view, name);
  const model::MirrorReport* const report = FindMirrorReport(view, name, host);
  return record != nullptr && report != nullptr && report->saved.retired_term == record->term;
}

std::optional<std::string> OpenMirrorOf(const model::ClusterView& view, const model::AppId& app,
                                        const std::string& host) {
  for (const auto& [key, mirror] : view.records().Of<Mirror>()) {
    if (mirror.app != app || mirror.host_of_volumes() != host || mirror.removed) continue;
    if (HasRetiredMirror(view, key.name, host)) continue;
    if (!IsUnfit(FindMirrorReport(view, key.name, host), mirror)) return key.name;
  }
  return std::nullopt;
}

Mirror ForcePrimary(const Mirror& mirror, const std::string& host, model::Millis now) {
  Mirror next = mirror.Next(now);
  next.kept = mirror.hosts();
  next.kept.erase(host);
  next.primary = host;
  next.copy.reset();
  next.term = next.pairing = next.epoch = next.version;
  next.forced = true;
  next.reversible = false;
  next.move_to.reset();
  next.handing_over.reset();
  next.problem.reset();
  return next;
}

}  // namespace keelson::mirror
