#include "tests/trash/written_data.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/model/codec.h"
#include "cluster/model/inventory.h"
#include "tests/hosts/fake_trees.h"

namespace keelson::sim {
namespace {

using testing::FakeEngine;
using testing::FakeTrees;

std::string DirectoryOfVolume(const SimHost& host, const std::string& volume) {
  const std::string bound =
      engine::Field(host.engine().volumes().at(volume), "Options").TextOf("device");
  return bound.empty() ? FakeEngine::PathOf(volume) : bound;
}

}  // namespace

WrittenData::WrittenData(SimCluster& cluster, const Rules& rules, const SimMirrors::Hosts& hosts,
                         SimMirrors* mirrors)
    : cluster_(cluster), rules_(rules), hosts_(hosts), mirrors_(mirrors) {
  if (mirrors != nullptr) mirrors->on_acknowledged = std::bind_front(&WrittenData::Write, this);
  for (const auto& host : hosts)
    host->before_change.emplace_back([this](const std::string&) { CheckNothingIsLost(); });
  Tick();
}

std::optional<int64_t> WrittenData::ContentOf(SimHost& host, const std::string& volume) {
  if (!host.engine().volumes().contains(volume)) return std::nullopt;
  const std::string directory = DirectoryOfVolume(host, volume);
  const testing::FakeDisk* const disk = host.DiskOf(directory);
  if (disk == nullptr || !disk->Exists(directory)) return std::nullopt;
  return std::stoll(disk->Read(directory + FakeTrees::kRows).value_or("0"));
}

bool WrittenData::Contains(const std::string& volume, int64_t write) {
  int64_t at = newest_[volume];
  while (at > write) at = parents_[at];
  return at == write;
}

void WrittenData::Tick() {
  cluster_.world().After(std::chrono::milliseconds(mirrors_ != nullptr ? 200 : 50),
                         [this] { Tick(); });
  NoteRestores();
  for (const auto& host : hosts_) {
    for (const auto& [id, container] : host->engine().containers()) {
      if (!host->has_power() || container.status != "running") continue;
      for (const std::string& volume : FakeEngine::VolumesOf(container)) {
        if (DirectoryOfVolume(*host, volume) == FakeEngine::PathOf(volume)) Write(*host, volume);
      }
    }
  }
  CheckNothingIsLost();
}

void WrittenData::NoteRestores() {
  for (const auto& [id, move] : rules_.truth().records().Of<model::Move>()) {
    if (move.kind != model::Move::Kind::kRestore) continue;
    for (const auto& [name, volume] : move.volumes) {
      // The fetched directory has the name of its content.
      const std::string& path = move.parameters.at(name);
      restored_.try_emplace({name, volume.next.generation},
                            std::stoll(path.substr(path.rfind('/') + 1)));
      if (move.from && move.from != move.to) replaced_.emplace(name, *move.from);
    }
  }
}

bool WrittenData::CheckFound(const SimHost& host, const std::string& volume, int64_t found) {
  const model::Volume record = NewestVolume(rules_.truth(), volume).value_or(model::Volume());
  // The record names the next host while the primary of a mirror still stops its containers.
  const model::Mirror* const mirror = FindMirror(rules_.truth(), record.mirror.value_or(""));
  const bool hands_over =
      mirror != nullptr && mirror->handing_over && mirror->primary == host.name();
  // A restored store names the former host again until the present one has reported.
  const bool is_valid =
      (record.host == host.name() || hands_over) && record.generation >= written_in_[volume];
  if (is_valid) written_in_[volume] = record.generation;
  if (!is_valid && replaced_.contains({volume, host.name()}) && found != newest_[volume])
    return false;
  const auto restore = restored_.find({volume, record.generation});
  if (is_valid && !rules_.was_restored() && restore != restored_.end() && restore->second) {
    if (std::exchange(restore->second, std::nullopt) != found)
      rules_.Broken(absl::StrCat(host.name(), " does not find the restored data of ", volume));
    cluster_.Count("containers that found restored data");
  }
  if (found == newest_[volume]) return true;
  const auto request = allowed_.find({volume, found});
  if (request == allowed_.end()) {
    rules_.Broken(absl::StrCat("a container on ", host.name(), " finds ", found, " of the ",
                               newest_[volume], " writes to ", volume));
  }
  allowed_.erase(request);
  return true;
}

void WrittenData::Write(SimHost& host, const std::string& volume) {
  const std::optional<int64_t> found = ContentOf(host, volume);
  if (!found)
    rules_.Broken(absl::StrCat(host.name(), " has taken ", volume, " from a running container"));
  if (host.disk().Exists("/var/lib/kvagent/undeleting/" + volume))
    rules_.Broken(absl::StrCat("a container runs on ", volume, " in the middle of its undeletion"));
  const std::string path = DirectoryOfVolume(host, volume) + FakeTrees::kRows;
  const int64_t write = std::ssize(parents_);
  if (!host.DiskOf(path)->Write(path, absl::StrCat(write), {}).ok()) return;
  if (CheckFound(host, volume, *found)) newest_[volume] = write;
  parents_.push_back(*found);
  tips_.erase(*found);
  tips_[write] = {volume, {{&host, path, volume}}};
}

std::optional<WrittenData::Place> WrittenData::PlaceOf(SimHost& host, const std::string& path) {
  // "/var/lib/docker/KIND/NAME/DATA/rows"
  const std::vector<std::string> parts = absl::StrSplit(path, '/');
  if (parts[4] == "volumes") return Place{&host, path, parts[5]};
  if (parts[4] == "keelson-converted") return Place{&host, path};
  if (parts[4] != "keelson-trash" || parts[6] != "data") return std::nullopt;
  const auto text = host.disk().Read(agent::DirectoryOf(agent::DirectoryOf(path)) + "/entry.json");
  if (!text.ok()) return std::nullopt;
  const auto [entry, is_new] = entries_.try_emplace(*text);
  if (is_new) {
    entry->second = *model::DecodeText<model::DeletedVolume>(*text);
    const auto cause = entry->second.cause;
    cluster_.Count("trashed: " + std::string(NamesOf(cause)[static_cast<size_t>(cause)]));
  }
  return Place{&host, path, parts[5], entry->second};
}

std::map<int64_t, std::vector<WrittenData::Place>> WrittenData::FindPlaces() {
  std::map<int64_t, std::vector<Place>> places;
  for (const auto& host : hosts_) {
    for (const auto& [path, rows] : host->disk().FilesEndingIn(FakeTrees::kRows)) {
      if (auto place = PlaceOf(*host, path)) places[std::stoll(rows)].push_back(*std::move(place));
    }
  }
  if (mirrors_ == nullptr) return places;
  for (const auto& [path, rows] : mirrors_->file_systems().FilesEndingIn(FakeTrees::kRows)) {
    // "/var/lib/kvagent/mirrored/MIRROR/NAME/data/rows"
    const std::vector<std::string> parts = absl::StrSplit(path, '/');
    if (parts[6][0] != '.' && mirrors_->HasCompleteImage(parts[5]))
      places[std::stoll(rows)].push_back({nullptr, path, parts[6]});
  }
  return places;
}

bool WrittenData::MayEnd(const Place& place) {
  constexpr std::chrono::seconds kLongestCall{90};
  const char* reason = nullptr;
  if (purged_.contains(place.name) &&
      cluster_.world().now() < purged_.at(place.name) + kLongestCall) {
    reason = "writes that were purged";
  } else if (!place.deleted) {
    return false;
  } else if (absl::Milliseconds(place.host->Now() - place.deleted->deleted) >=
             place.host->trash_limits.retention) {
    reason = "writes whose time in the trash was over";
  } else if (place.host->FreeBytes() < place.host->trash_limits.min_free_bytes) {
    reason = "writes that gave way on a full disk";
  }
  if (reason != nullptr) cluster_.Count(reason);
  return reason != nullptr;
}

void WrittenData::CheckNothingIsLost() {
  std::map<int64_t, std::vector<Place>> places = FindPlaces();
  for (auto next = tips_.begin(); next != tips_.end();) {
    const auto tip = next++;
    std::vector<Place>& now = places[tip->first];
    // Once a user has purged one copy, or its time is over, the cluster may drop its own spares.
    const bool has_ended = absl::c_any_of(tip->second.places, [&](const Place& before) {
      const auto is_same = [&](const Place& one) { return one.path == before.path; };
      const auto is_named = [](const Place& one) { return !one.name.empty(); };
      return absl::c_none_of(now, is_same) && absl::c_none_of(now, is_named) && MayEnd(before);
    });
    if (has_ended) {
      tips_.erase(tip);
    } else if (now.empty()) {
      rules_.Broken(absl::StrCat("write ", tip->first, " to ", tip->second.volume,
                                 " is neither in a copy nor in the trash; it was in ",
                                 tip->second.places[0].path));
    } else {
      tip->second.places = std::move(now);
    }
  }
}

std::string WrittenData::Trouble() const {
  const std::vector<model::VolumeCopy> listed = VolumesIn(rules_.truth());
  const auto is_reachable = [&listed](const Place& place) {
    return place.deleted || absl::c_any_of(listed, [&place](const model::VolumeCopy& copy) {
             return copy.name == place.name &&
                    (place.host == nullptr || copy.host == place.host->name());
           });
  };
  for (const auto& [write, tip] : tips_) {
    if (absl::c_none_of(tip.places, is_reachable))
      return absl::StrCat("no listing shows write ", write, " in ", tip.places[0].path);
  }
  return "";
}

}  // namespace keelson::sim
