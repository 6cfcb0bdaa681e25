#include "cluster/kvagent/host_mirrors.h"

#include <unistd.h>

#include <filesystem>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cluster/agent/local_disk.h"
#include "cluster/drivers/drbd/driver.h"
#include "cluster/drivers/drbd/file_system.h"
#include "cluster/mirror/device_calls.h"
#include "cluster/mirror/saved_mirrors.h"

namespace keelson::agent {
namespace {

// Each mirror has at most one call that hangs, and threads start on demand.
constexpr int kMaxMirrorThreads = 2 * model::Mirror::kNumbers;

std::optional<std::string> LinkTarget(const std::string& path) {
  std::error_code error;
  const std::filesystem::path target = std::filesystem::read_symlink(path, error);
  return error ? std::nullopt : std::optional(target.string());
}

std::string NewMirrorSecret() {
  std::string bytes(24, '\0');
  KEELSON_CHECK(getentropy(bytes.data(), bytes.size()) == 0, "the kernel provides random bytes");
  return absl::BytesToHexString(bytes);
}

std::unique_ptr<mirror::Driver> KernelDriverOf(const AgentFlags& flags) {
  return drbd::MakeDriver(
      {.handler_directory = flags.data_directory + "/drbd",
       .fence_command = {LinkTarget("/proc/self/exe").value_or("/usr/bin/kvagent"), "fence",
                         "--join", absl::StrJoin(flags.endpoints, ","), "--data-dir",
                         flags.data_directory},
       .image_directory = flags.data_directory + "/mirrors"});
}

}  // namespace

HostMirrors::HostMirrors(const AgentFlags& flags, const Host::Parts& parts, Host& host,
                         const Host::Events& events, const engine::Docker& docker)
    : driver_(KernelDriverOf(flags)),
      workers_(client::EventLoop(parts.client), kMaxMirrorThreads),
      agent_({.client = parts.client,
              .host = host,
              .link = parts.link,
              .workers = workers_,
              .disk = parts.disk,
              .sensors = parts.sensors,
              .data_directory = flags.data_directory,
              .drive =
                  [this](const mirror::DriverCall& call) {
                    return workers_.Run([this, call] { return call(*driver_); });
                  },
              .read_link = LinkTarget,
              .fetch_image = events.fetch_image,
              .new_secret = NewMirrorSecret,
              .now = events.now,
              .log = events.log}),
      conversions_(agent_, docker, trees_) {
  host.moves().SetReceiver(model::Move::Kind::kConvert, &conversions_);
}

absl::Status RunFence(const AgentFlags& flags, const client::Identity& identity) {
  const LocalDisk disk;
  const auto client = client::Client::Create({.endpoints = flags.endpoints, .tls = identity.tls});
  if (!client.ok()) return client.status();
  absl::Status fenced = mirror::HandleFence(**client, disk, flags.data_directory, flags.resource,
                                            absl::ToUnixMillis(absl::Now()))
                            .Get()
                            .status();
  // Writes wait until this process has exited, so it does not close its connections first.
  if (fenced.ok()) std::_Exit(EXIT_SUCCESS);
  return fenced;
}

absl::Status DetachMirrors(const AgentFlags& flags) {
  const auto saved = mirror::LoadMirrors(LocalDisk(), flags.data_directory);
  if (!saved.ok()) return absl::IsNotFound(saved.status()) ? absl::OkStatus() : saved.status();
  const std::unique_ptr<mirror::Driver> driver = KernelDriverOf(flags);
  absl::Status status;
  for (const auto& [name, one] : saved->mirrors) {
    const mirror::Device device = mirror::DeviceOf(flags.data_directory, name, one.record);
    if (driver->Observe(device).value_or(mirror::DeviceState()).suspended)
      status.Update(driver->Abandon(device));
    status.Update(driver->Unmount(device));
    status.Update(driver->Down(device));
    // It is immutable, so a user could not delete the data directory. A mount creates it again.
    if (status.ok()) status = drbd::RemoveMountPoint(device);
  }
  return status;
}

}  // namespace keelson::agent
