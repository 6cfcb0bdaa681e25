#include "cluster/mirror/device_calls.h"

#include <algorithm>
#include <memory>

#include "absl/algorithm/container.h"
#include "cluster/mirror/saved_mirrors.h"
#include "cluster/model/inventory.h"

namespace keelson::mirror {
namespace {

constexpr int64_t kFirstMinor = 1000;

absl::Status GiveUp(Driver& driver, const Device& device) {
  absl::Status status = driver.Abandon(device);
  if (status.ok()) status = driver.Unmount(device);
  return status.ok() ? driver.Down(device) : status;
}

absl::Status CallDriver(Driver& driver, Step step, const Device& device,
                        const model::Mirror& record) {
  static constexpr std::pair<Step, absl::Status (Driver::*)(const Device&)> kSimple[] = {
      {Step::kUp, &Driver::Up},
      {Step::kDown, &Driver::Down},
      {Step::kDestroy, &Driver::Destroy},
      {Step::kForget, &Driver::Destroy},  // A creation may have left a partial image.
      {Step::kDisconnect, &Driver::Disconnect},
      {Step::kSkipFirstSync, &Driver::SkipFirstSync},
      {Step::kResume, &Driver::Resume},
      {Step::kDemote, &Driver::Demote},
      {Step::kStartVerify, &Driver::StartVerify},
      {Step::kMountKept, &Driver::MountKept},
      {Step::kFormat, &Driver::Format},
      {Step::kMount, &Driver::Mount},
      {Step::kRefuseFlushes, &Driver::Mount},
      {Step::kUnmount, &Driver::Unmount},
      {Step::kGrow, &Driver::Grow}};
  for (const auto& [simple, call] : kSimple) {
    if (step == simple) return (driver.*call)(device);
  }
  if (step == Step::kCreate) return driver.Create(device, record.bytes);
  if (step == Step::kExtend) return driver.Extend(device, record.bytes);
  if (step == Step::kAbandon) return GiveUp(driver, device);
  if (step != Step::kPromote) return absl::OkStatus();
  return driver.Promote(device, record.forced ? Driver::Force::kYes : Driver::Force::kNo);
}

model::MirrorReport::Image ImageOf(const DeviceState& state) {
  using Image = model::MirrorReport::Image;
  if (state.image_bytes == 0) return Image::kMissing;
  if (!state.up) return Image::kUnknown;
  if (state.disk == DiskState::kOutdated) return Image::kOutdated;
  return state.disk >= DiskState::kConsistent ? Image::kWhole : Image::kBroken;
}

}  // namespace

Device DeviceOf(const std::string& data_directory, const std::string& name,
                const model::Mirror& record) {
  return {.name = kResourcePrefix + name,
          .minor = kFirstMinor + record.number,
          .directory = data_directory + "/mirrors/" + name,
          .mount_point = MountPointIn(data_directory, name),
          .kept_mount_point = data_directory + "/kept/" + name};
}

Peering PeeringOf(const Context& context, const model::Mirror& record) {
  const auto address_of = [&context](const std::optional<std::string>& name) {
    if (context.is_tunneled()) {
      const auto* const report = name ? model::FindTunnelReport(context.view(), *name) : nullptr;
      return report != nullptr ? report->address : std::string();
    }
    const auto& hosts = context.view().hosts();
    const auto host = name ? hosts.find(*name) : hosts.end();
    return host != hosts.end() && host->second.info ? host->second.info->address : std::string();
  };
  const bool is_primary = record.primary == context.name();
  return {.local_address = address_of(context.name()),
          .peer_address = address_of(is_primary ? record.copy : record.primary),
          .port = record.port(),
          .discard_own_data = !is_primary};
}

DriverCall CallOf(Step step, const Device& device, const model::Mirror& record) {
  KEELSON_CHECK(step != Step::kFormat || !record.formatted, "a mirror is formatted before its use");
  return
      [step, device, record](Driver& driver) { return CallDriver(driver, step, device, record); };
}

Future<DeviceState> ObserveDevice(const Context& context, Device device) {
  const auto state = std::make_shared<absl::StatusOr<DeviceState>>();
  const DriverCall observe = [state, device](Driver& driver) {
    *state = driver.Observe(device);
    return state->status();
  };
  KEELSON_AWAIT_OK(context.drive(observe));
  co_return *state;
}

model::MirrorReport ReportOf(const DeviceState& state) {
  model::MirrorReport report{.image = ImageOf(state),
                             .image_bytes = state.image_bytes,
                             .primary = state.primary,
                             .mounted = state.mounted,
                             .sees_primary = state.peer_is_primary};
  if (state.primary && state.connection == Connection::kSyncing && state.image_bytes > 0) {
    report.synced_percent =
        std::clamp<int64_t>(100 - state.out_of_sync_bytes * 100 / state.image_bytes, 0, 99);
  }
  if (const int64_t total = state.used_bytes + state.free_bytes; state.mounted && total > 0) {
    const int64_t percent = state.used_bytes * 100 / total;
    report.few_inodes = state.used_inodes_percent > percent;
    report.used_percent = std::max(percent, state.used_inodes_percent);
  }
  report.damaged = state.damaged;
  return report;
}

bool Uses(const model::ClusterView& view, const model::Allocation& allocation,
          const std::string& mirror) {
  return absl::c_any_of(AllDataOf(view, allocation), [&](const model::DataMount& mount) {
    const auto record = view.resources().volumes().find(mount.name);
    return record != view.resources().volumes().end() && record->second.mirror == mirror;
  });
}

}  // namespace keelson::mirror
