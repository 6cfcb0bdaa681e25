#include "cluster/kvagent/host_meters.h"

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>

#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/agent/volumes/local_trees.h"
#include "cluster/agent/volumes/volume_disk.h"
#include "cluster/drivers/engine/system_api.h"
#include "cluster/model/mirror.h"

namespace keelson::agent {
namespace {

struct CpuTicks {
  double busy = 0;
  double all = 0;
};

// proc(5) describes both files.
absl::StatusOr<CpuTicks> ReadCpuTicks() {
  std::ifstream file("/proc/stat");
  std::string label;
  double user = 0, niced = 0, kernel = 0, idle = 0, iowait = 0, irq = 0, softirq = 0, steal = 0;
  file >> label >> user >> niced >> kernel >> idle >> iowait >> irq >> softirq >> steal;
  if (!file) return absl::FailedPreconditionError("the agent cannot read /proc/stat");
  const double busy = user + niced + kernel + irq + softirq + steal;
  return CpuTicks{busy, busy + idle + iowait};
}

absl::StatusOr<api::HostUsage::Space> ReadMemorySpace() {
  std::ifstream file("/proc/meminfo");
  std::optional<int64_t> total;
  for (std::string line; std::getline(file, line);) {
    std::string label;
    int64_t kibibytes = 0;
    std::istringstream(line) >> label >> kibibytes;
    const int64_t bytes = kibibytes * 1024;
    if (label == "MemTotal:") total = bytes;
    if (label == "MemAvailable:" && total) return api::HostUsage::Space{*total - bytes, bytes};
  }
  return absl::FailedPreconditionError("the agent cannot read /proc/meminfo");
}

}  // namespace

absl::StatusOr<model::Volume> MeasurableVolume(const model::ClusterView& view,
                                               const std::string& host, const std::string& name) {
  const auto valid = view.resources().volumes().find(name);
  if (valid != view.resources().volumes().end() && !valid->second.removed) {
    const model::Volume& record = valid->second;
    const model::Mirror* const mirror =
        record.mirror ? model::FindMirror(view, *record.mirror) : nullptr;
    // An open directory would keep the host from unmounting the mirror.
    if (mirror != nullptr && (mirror->primary != host || mirror->handing_over || mirror->removed))
      return absl::FailedPreconditionError("its mirror is moving, or is not in use on " + host);
    if (record.host == host) return record;
  }
  const auto own = view.hosts().find(host);
  if (own == view.hosts().end() || !own->second.info || !own->second.info->HasVolume(name))
    return absl::NotFoundError("the host has no copy of " + name);
  const auto& records = own->second.info->volume_records;
  return records.contains(name) ? records.at(name) : model::Volume();
}

api::UsageHandler HostMeters::Handler() {
  return {.host = [this] { return MeasureHost(); },
          .volume = [this](const std::string& name) { return LastSizeOf(name); }};
}

absl::StatusOr<api::HostUsage> HostMeters::MeasureHost() {
  KEELSON_TRY_VALUE(before, ReadCpuTicks());
  absl::SleepFor(absl::Milliseconds(500));
  KEELSON_TRY_VALUE(after, ReadCpuTicks());
  KEELSON_TRY_VALUE(memory, ReadMemorySpace());
  const double share = (after.busy - before.busy) / std::max(after.all - before.all, 1.0);
  api::HostUsage usage{.cpu_share = std::clamp(share, 0.0, 1.0), .memory = memory};
  // DiskMonitor warns about the same two directories.
  std::set<uint64_t> devices;
  for (const std::string& path :
       {EngineDirectory().value_or(parts_.data_directory), parts_.data_directory}) {
    const absl::StatusOr<DiskSpace> space = parts_.sensors.SpaceAt(path);
    if (!space.ok() || !devices.insert(rsync::DeviceOf(path)).second) continue;
    usage.disks[path] = {space->bytes - space->free_bytes - space->reserved_bytes,
                         space->free_bytes};
  }
  return usage;
}

std::optional<std::string> HostMeters::EngineDirectory() {
  if (const std::lock_guard lock(mutex_); engine_directory_) return engine_directory_;
  const auto facts = parts_.docker.Run(engine::InspectSystem());
  const std::lock_guard lock(mutex_);
  if (facts.ok()) engine_directory_ = facts->directory;
  return engine_directory_;
}

std::optional<api::VolumeSize> HostMeters::LastSizeOf(const std::string& name) {
  constexpr std::chrono::hours kKeptFor(1);
  const auto record = parts_.find_volume(name);
  if (!record.ok()) return api::VolumeSize{.bytes = record.status()};
  const std::lock_guard lock(mutex_);
  const Clock::time_point now = Clock::now();
  std::erase_if(volumes_, [&](const auto& entry) {
    return !entry.second.is_running && now > entry.second.next + kKeptFor;
  });
  Measurement& last = volumes_[name];
  if (last.generation != record->generation) last.bytes.reset();
  if (!last.is_running && (!last.bytes || now >= last.next)) {
    last.is_running = true;
    walkers_.Add([this, name, generation = record->generation] { UpdateSize(name, generation); });
  }
  if (!last.bytes) return std::nullopt;
  return api::VolumeSize{*last.bytes, (now - last.began) / std::chrono::seconds(1)};
}

void HostMeters::UpdateSize(const std::string& name, int64_t generation) {
  // A volume with many files is read during at most a hundredth of the time.
  constexpr int kPauseFactor = 100;
  constexpr std::chrono::seconds kMinPause(30);
  const Clock::time_point began = Clock::now();
  Measurement measured{.bytes = CountBytes(name), .generation = generation, .began = began};
  measured.next = began + kMinPause + kPauseFactor * (Clock::now() - began);
  if (!measured.bytes->ok()) measured.next = Clock::now() + kMinPause;
  const std::lock_guard lock(mutex_);
  volumes_[name] = std::move(measured);
}

absl::StatusOr<int64_t> HostMeters::CountBytes(const std::string& name) const {
  KEELSON_TRY_VALUE(record, parts_.find_volume(name));
  KEELSON_TRY_VALUE(location, VolumeDisk(parts_.docker, parts_.data_directory).Find(name, record));
  const auto check = [&] { return parts_.find_volume(name).status(); };
  KEELSON_TRY_VALUE(size, MeasureTreeWhile(location.path, check));
  return size.bytes;
}

}  // namespace keelson::agent
