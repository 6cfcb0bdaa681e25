#include "cluster/model/mirror.h"

#include <algorithm>

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(MirrorReport::Image /*image*/) {
  static constexpr std::string_view kNames[] = {"unknown", "missing", "broken", "outdated",
                                                "whole"};
  return kNames;
}

void Describe(Fields<Mirror>& field) {
  field("app", &Mirror::app, kRequired);
  field("number", &Mirror::number, kRequired);
  field("bytes", &Mirror::bytes, kRequired);
  field("store", &Mirror::store);
  field("version", &Mirror::version, kRequired);
  field("term", &Mirror::term, kRequired);
  field("pairing", &Mirror::pairing, kRequired);
  field("epoch", &Mirror::epoch, kRequired);
  field("primary", &Mirror::primary, kRequired);
  field("copy", &Mirror::copy);
  field("reversible", &Mirror::reversible);
  field("forced", &Mirror::forced);
  field("kept", &Mirror::kept);
  field("formatted", &Mirror::formatted);
  field("removed", &Mirror::removed);
  field("move_to", &Mirror::move_to);
  field("handing_over", &Mirror::handing_over);
  field("move_error", &Mirror::move_error);
  field("problem", &Mirror::problem);
  field("verify_request", &Mirror::verify_request);
}

void Describe(Fields<CopyState>& field) {
  field("epoch", &CopyState::epoch, kRequired);
  field("term", &CopyState::term);
  field("current", &CopyState::current, kRequired);
  field("since", &CopyState::since);
}

void Describe(Fields<MirrorSecret>& field) {
  field("epoch", &MirrorSecret::epoch, kRequired);
  field("secret", &MirrorSecret::secret, kRequired);
}

void Describe(Fields<Verification>& field) {
  field("at", &Verification::at);
  field("request", &Verification::request);
  field("differing_bytes", &Verification::differing_bytes);
}

void Describe(Fields<SavedMirror>& field) {
  field("record", &SavedMirror::record, kRequired);
  field("started_term", &SavedMirror::started_term);
  field("pairing", &SavedMirror::pairing);
  field("connected_epoch", &SavedMirror::connected_epoch);
  field("tunneled", &SavedMirror::tunneled);
  field("primary_epoch", &SavedMirror::primary_epoch);
  field("retired_term", &SavedMirror::retired_term);
  field("filesystem_bytes", &SavedMirror::filesystem_bytes);
  field("verifying", &SavedMirror::verifying);
  field("verified", &SavedMirror::verified);
}

void Describe(Fields<MirrorReport>& field) {
  field("saved", &MirrorReport::saved, kRequired);
  field("image", &MirrorReport::image);
  field("image_bytes", &MirrorReport::image_bytes);
  field("primary", &MirrorReport::primary);
  field("mounted", &MirrorReport::mounted);
  field("sees_primary", &MirrorReport::sees_primary);
  field("synced_percent", &MirrorReport::synced_percent);
  field("used_percent", &MirrorReport::used_percent);
  field("few_inodes", &MirrorReport::few_inodes);
  field("damaged", &MirrorReport::damaged);
  field("volumes", &MirrorReport::volumes);
  field("error", &MirrorReport::error);
  field("move_obstacle", &MirrorReport::move_obstacle);
  field("failed_after", &MirrorReport::failed_after);
}

void Describe(Fields<MirrorHost>& field) {
  field("store", &MirrorHost::store);
  field("problem", &MirrorHost::problem);
  field("free_bytes", &MirrorHost::free_bytes);
  field("wanted", &MirrorHost::wanted);
  field("mirrors", &MirrorHost::mirrors);
}

std::string ToJson(const Mirror& mirror) { return EncodeText(mirror); }
std::string ToJson(const CopyState& state) { return EncodeText(state); }
std::string ToJson(const MirrorHost& host) { return EncodeText(host); }

std::set<std::string> Mirror::hosts() const {
  std::set<std::string> all = kept;
  all.insert(primary);
  if (copy) all.insert(*copy);
  return all;
}

Mirror Mirror::Next(Millis now) const {
  Mirror next = *this;
  next.version = std::max(version + 1, now);
  return next;
}

const Mirror* FindMirror(const ClusterView& view, const std::string& name) {
  return view.records().Find<Mirror>({name});
}

const MirrorHost* FindMirrorHost(const ClusterView& view, const std::string& host) {
  return view.records().Find<MirrorHost>({.scope = host});
}

const MirrorReport* FindMirrorReport(const ClusterView& view, const std::string& name,
                                     const std::optional<std::string>& host) {
  const MirrorHost* const reports = host ? FindMirrorHost(view, *host) : nullptr;
  if (reports == nullptr) return nullptr;
  const auto found = reports->mirrors.find(name);
  return found != reports->mirrors.end() ? &found->second : nullptr;
}

const CopyState* FindCopyState(const ClusterView& view, const std::string& name,
                               const Mirror& mirror) {
  const auto* const state = view.records().Find<CopyState>({name, mirror.primary});
  return state != nullptr && state->epoch == mirror.epoch ? state : nullptr;
}

bool IsCopyCurrent(const ClusterView& view, const std::string& name, const Mirror& mirror) {
  if (!mirror.copy || !mirror.store) return false;
  if (const CopyState* const state = FindCopyState(view, name, mirror)) return state->current;
  // The removal of a host deletes its CopyState, so the absence of one proves nothing alone.
  const MirrorReport* const report = FindMirrorReport(view, name, mirror.primary);
  return mirror.reversible && report != nullptr && report->saved.pairing == mirror.pairing &&
         report->saved.started_term != mirror.term;
}

std::optional<std::string> MirroringProblemOf(const ClusterView& view, const std::string& host) {
  const MirrorHost* const report = FindMirrorHost(view, host);
  if (report == nullptr) return "its kvagent does not report support for copies; upgrade it";
  return report->problem;
}

std::map<std::string, Volume> VolumesOfMirror(const ClusterView& view, const std::string& name) {
  std::map<std::string, Volume> volumes;
  const ResourceView& resources = view.resources();
  const auto listed = resources.volumes_by_mirror().find(name);
  if (listed == resources.volumes_by_mirror().end()) return volumes;
  for (const std::string& volume : listed->second)
    volumes.emplace(volume, resources.volumes().at(volume));
  return volumes;
}

bool CanBeMirrored(const DataMount& mount, const VolumeSpecs& volumes) {
  if (mount.kind == DataKind::kHostPath || mount.external || mount.ephemeral) return false;
  const auto spec = volumes.find(mount.name);
  if (spec == volumes.end()) return true;
  const std::string& driver = spec->second.driver;
  return spec->second.driver_opts.empty() && (driver.empty() || driver == "local");
}

}  // namespace keelson::model
