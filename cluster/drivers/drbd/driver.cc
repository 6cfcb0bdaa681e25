#include "cluster/drivers/drbd/driver.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/check.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/drivers/drbd/connect.h"
#include "cluster/drivers/drbd/file_system.h"
#include "cluster/drivers/drbd/handler.h"
#include "cluster/drivers/drbd/image.h"
#include "cluster/drivers/drbd/mounts.h"
#include "cluster/drivers/drbd/status.h"
#include "cluster/drivers/drbd/system.h"

namespace keelson::drbd {
namespace {

using mirror::Device;
using mirror::DeviceState;

constexpr char kStatusFile[] = "/proc/drbd";

bool IsLoaded() { return ::access(kStatusFile, F_OK) == 0; }

absl::Status CheckModule() {
  std::string version = FirstLine("/sys/module/drbd/version");
  if (version.empty() && !RunProgram({"modinfo", "--field=version", "drbd"}, &version).ok()) {
    return absl::FailedPreconditionError(
        "the kernel has no module drbd; install linux-image-amd64 or linux-image-arm64 on Debian, "
        "or linux-modules-extra on Ubuntu, and drbd-utils");
  }
  if (version.starts_with("8.4.")) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the module drbd has version ", version.substr(0, version.find('\n')),
                   "; Keelson needs version 8.4, which is part of Linux"));
}

class KernelDriver final : public mirror::Driver {
 public:
  explicit KernelDriver(DriverOptions options)
      : image_directory_(options.image_directory),
        handler_(std::move(options), "/sys/module/drbd/parameters/usermode_helper") {}

  absl::Status CheckSupport() override {
    absl::Status status = CheckModule();
    status.Update(CheckDurableLoops());
    for (const auto& [program, package] : {std::pair("drbdsetup", "drbd-utils"),
                                           {"drbdmeta", "drbd-utils"},
                                           {"mkfs.ext4", "e2fsprogs"},
                                           {"resize2fs", "e2fsprogs"}}) {
      if (IsInstalled(program)) continue;
      status.Update(absl::FailedPreconditionError(
          absl::StrCat(program, " is missing; install the package ", package)));
    }
    if (status.ok() && image_directory_) status = CheckSynchronousFiles(*image_directory_);
    return status;
  }

  absl::StatusOr<DeviceState> Observe(const Device& device) override {
    auto state = KernelState(device);
    if (!state.ok()) return state;
    KEELSON_TRY_VALUE(bytes, Image(device).UsableBytes());
    state->image_bytes = bytes;
    KEELSON_TRY(state->primary ? ObserveFileSystem(device, *state) : absl::OkStatus());
    return state;
  }

  absl::Status Create(const Device& device, int64_t bytes) override {
    return Image(device).Create(bytes);
  }

  absl::Status Destroy(const Device& device) override {
    KEELSON_CHECK(!device.mount_point.starts_with(device.directory + "/"),
                  "the directory of an image holds no volumes");
    KEELSON_TRY_VALUE(state, KernelState(device));
    if (state.up) return absl::FailedPreconditionError(device.name + " is still up");
    absl::Status status = Down(device);  // An Up may have failed half-way.
    if (status.ok()) status = RemoveMountPoint(device);
    return status.ok() ? Image(device).Destroy() : status;
  }

  absl::Status Up(const Device& device) override {
    const auto state = KernelState(device);
    if (!state.ok() || state->up) return state.status();
    absl::Status status = IsLoaded() ? Down(device) : RunProgram({"modprobe", "drbd"});
    if (status.ok() && ::access("/dev/loop-control", F_OK) != 0) {
      status = RunProgram({"modprobe", "loop"});
    }
    if (status.ok()) status = handler_.Install();
    if (status.ok()) status = RunProgram({"drbdsetup", "new-resource", device.name});
    if (!status.ok()) return status;
    // This fails if another resource has the minor.
    status = RunProgram({"drbdsetup", "new-minor", device.name, absl::StrCat(device.minor), "0"});
    if (status.ok()) status = handler_.Register(device);
    if (status.ok()) status = Attach(device);
    return status.ok() ? RefuseFlushes(device) : status;
  }

  absl::Status Down(const Device& device) override {
    const auto state = KernelState(device);
    absl::Status status = state.status();
    if (status.ok()) status = UnmountKeptImage(device);
    if (status.ok() && state->primary) status = Demote(device);
    if (status.ok()) status = Disconnect(device);
    if (status.ok() && IsLoaded()) status = RunProgram({"drbdsetup", "down", device.name});
    if (status.ok()) handler_.Unregister(device);
    return status;
  }

  // The device may have outlived an agent with another path or other members of the store. DRBD
  // starts no resync unless the handler succeeds.
  absl::Status Connect(const Device& device, const mirror::Peering& peering) override {
    const absl::Status status = handler_.Refresh();
    return status.ok() ? ConnectResource(device.name, peering) : status;
  }

  absl::Status Disconnect(const Device& device) override {
    const auto state = KernelState(device);
    if (!state.ok() || state->connection == mirror::Connection::kStandAlone) return state.status();
    std::string shown;
    KEELSON_TRY(RunProgram({"drbdsetup", "show", device.name}, &shown));
    const std::vector<std::string> ends = ParseEndpoints(shown);
    if (ends.empty()) return absl::UnavailableError("drbdsetup shows no peer of " + device.name);
    // Without force the peers would agree that the secondary is outdated, and skip the handler.
    return RunProgram({"drbdsetup", "disconnect", ends[0], ends[1], "--force"});
  }

  absl::Status SkipFirstSync(const Device& device) override {
    const auto state = KernelState(device);
    if (!state.ok() || state->disk == mirror::DiskState::kUpToDate) return state.status();
    // Without a peer the command succeeds, and the first sync can never be skipped afterwards.
    if (state->connection != mirror::Connection::kConnected) return NotConnected(device);
    return Setup(device, "new-current-uuid", {"--clear-bitmap"});
  }

  absl::Status Promote(const Device& device, Force force) override {
    KEELSON_TRY(UnmountKeptImage(device));
    if (force == Force::kNo) return Setup(device, "primary");
    KEELSON_TRY_VALUE(state, KernelState(device));
    if (state.disk == mirror::DiskState::kInconsistent) KEELSON_TRY(DemandCheck(device));
    return Setup(device, "primary", {"--force"});
  }

  absl::Status Demote(const Device& device) override { return Setup(device, "secondary"); }

  absl::Status Resume(const Device& device) override { return Setup(device, "resume-io"); }

  // DRBD completes a waiting write as successful if the local disk has it, even after a forced
  // detach. So the writers get SIGKILL first, and again in case one has started meanwhile.
  absl::Status Abandon(const Device& device) override {
    if (!handler_.IsRegistered(device)) return absl::OkStatus();
    absl::Status status = Disconnect(device);
    if (status.ok()) status = KillContainers(device.minor);
    if (status.ok()) status = Setup(device, "detach", {"--force"});
    if (status.ok()) status = KillContainers(device.minor);
    return status.ok() ? Resume(device) : status;
  }

  absl::Status Format(const Device& device) override {
    const absl::Status status = RefuseFlushes(device);
    return status.ok() ? FormatFileSystem(device) : status;
  }

  absl::Status Mount(const Device& device) override {
    const absl::Status status = RefuseFlushes(device);
    return status.ok() ? MountFileSystem(device) : status;
  }

  absl::Status Unmount(const Device& device) override { return UnmountFileSystem(device); }

  absl::Status CheckNoOpenFiles(const Device& device) override {
    const std::optional<std::string> process = FindHostProcessUsing(device.minor);
    if (!process) return absl::OkStatus();
    return absl::FailedPreconditionError("the process " + *process + " uses the volumes; end it");
  }

  absl::Status MountKept(const Device& device) override {
    KEELSON_CHECK(device.kept_mount_point != device.mount_point,
                  "no container finds a kept image in place of the valid one");
    KEELSON_TRY_VALUE(state, KernelState(device));
    if (state.primary || state.connection != mirror::Connection::kStandAlone)
      return absl::FailedPreconditionError(device.name + " is still in use");
    return MountKeptImage(device);
  }

  absl::Status Extend(const Device& device, int64_t bytes) override {
    return Image(device).Extend(bytes);
  }

  absl::Status Grow(const Device& device) override {
    KEELSON_TRY_VALUE(state, Observe(device));
    const auto is_smaller = [&] {
      return BlockDeviceBytes(absl::StrCat("drbd", device.minor)) < state.image_bytes;
    };
    if (is_smaller()) {
      if (state.connection != mirror::Connection::kConnected) return NotConnected(device);
      KEELSON_TRY(Setup(device, "resize", {"--assume-clean"}));
    }
    // The device grows when the peer has reported its own size.
    for (int poll = 0; poll < 50 && is_smaller(); ++poll) absl::SleepFor(absl::Milliseconds(40));
    if (is_smaller()) {
      return absl::UnavailableError("the other copy of " + device.name + " has not grown yet");
    }
    KEELSON_TRY(RefuseFlushes(device));
    return GrowFileSystem(device);
  }

  absl::Status StartVerify(const Device& device) override {
    return Setup(device, "verify", {"--start=0"});
  }

 private:
  static absl::Status NotConnected(const Device& device) {
    return absl::FailedPreconditionError(device.name + " is not connected to a current copy");
  }

  // A minor that is not registered may belong to a resource of the host's user.
  absl::Status RequireUp(const Device& device) const {
    if (handler_.IsRegistered(device)) return absl::OkStatus();
    return absl::FailedPreconditionError(device.name + " is not up");
  }

  absl::StatusOr<DeviceState> KernelState(const Device& device) const {
    if (!handler_.IsRegistered(device) || !IsLoaded()) return DeviceState();
    KEELSON_TRY_VALUE(text, ReadFileContent(kStatusFile));
    return ParseStatus(text, device.minor);
  }

  absl::Status Setup(const Device& device, const std::string& command,
                     std::vector<std::string> words = {}) const {
    words.insert(words.begin(), {"drbdsetup", command, absl::StrCat(device.minor)});
    const absl::Status status = RequireUp(device);
    return status.ok() ? RunProgram(words) : status;
  }

  // No flush may reach DRBD: see README.md. The image makes every write durable instead. From Linux
  // 6.12 on, attaching, connecting and resizing undo this setting.
  absl::Status RefuseFlushes(const Device& device) const {
    constexpr char kWithoutCache[] = "write through";
    KEELSON_TRY(RequireUp(device));
    const std::string setting = absl::StrCat("/sys/block/drbd", device.minor, "/queue/write_cache");
    return FirstLine(setting) == kWithoutCache ? absl::OkStatus()
                                               : WriteSetting(setting, kWithoutCache);
  }

  absl::Status Attach(const Device& device) const {
    const Image image(device);
    KEELSON_TRY_VALUE(data, image.OpenData());
    KEELSON_TRY_VALUE(metadata, image.OpenMetadata());
    // With pass_on, a copy that fails a write records in its metadata that it is inconsistent.
    return Setup(device, "attach",
                 {data.path, metadata.path, "flexible", "--fencing=resource-and-stonith",
                  "--on-io-error=pass_on", "--disk-flushes=no", "--resync-rate=50M",
                  "--c-fill-target=4M", "--c-min-rate=20M", "--c-max-rate=500M"});
  }

  const std::optional<std::string> image_directory_;
  Handler handler_;
};

}  // namespace

std::unique_ptr<mirror::Driver> MakeDriver(DriverOptions options) {
  return std::make_unique<KernelDriver>(std::move(options));
}

}  // namespace keelson::drbd
