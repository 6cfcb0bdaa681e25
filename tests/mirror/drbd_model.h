// A model of DRBD 8.4 on several hosts, behind the Driver seam. The scripts of tests/drbd/contract
// hold it against the real one. The data of an image is the list of the numbers written to it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/mirror/driver.h"

namespace keelson::testing {

// One host's part of one resource.
struct ModelDevice {
  using Done = std::function<void(bool acknowledged)>;

  // This part survives a power loss.
  struct Image {
    int64_t bytes = 0;
    int64_t filesystem_bytes = 0;
    std::vector<int64_t> data = {};
    // DRBD's UUIDs. A primary appends one when it begins to write alone.
    std::vector<int64_t> generations = {};
    mirror::DiskState disk = mirror::DiskState::kInconsistent;
    bool peer_outdated = false;
    bool needs_resync = false;  // It has crashed as a primary, or a verification has failed.
  };

  Image image = {};
  mirror::DeviceState state = {};
  std::optional<mirror::Peering> peering = {};
  int64_t session = 0;  // Both ends of a connection have the same one. A handler's result needs it.
  std::optional<int> ticks_left = {};  // Of a resync or a verification.
  int silent_ticks = 0;
  bool is_held_open = false;  // By a process that the agent does not know.
  bool gets_flushes = false;
  bool has_open_files = false;  // In a process that the agent can find.
  std::vector<std::pair<int64_t, Done>> waiting = {};
};

class DrbdModel;

// One thread.
class ModelHost final : public mirror::Driver {
 public:
  using Device = mirror::Device;

  explicit ModelHost(DrbdModel& model) : model_(model) {}

  // The fence command. It may respond at once, later or never.
  std::function<void(const std::string& resource, ModelDevice::Done respond)> handler;
  // The same where DRBD waits for it within a call.
  std::function<bool(const std::string& resource)> handler_of_promote;
  absl::Status support;
  int64_t used_bytes = 0;

  void Write(const std::string& resource, int64_t number, const ModelDevice::Done& done);
  // The host is back at once, with all devices down.
  void LosePower();
  std::map<std::string, ModelDevice>& devices() { return devices_; }

  absl::Status CheckSupport() override { return support; }
  absl::StatusOr<mirror::DeviceState> Observe(const Device& device) override;
  absl::Status Create(const Device& device, int64_t bytes) override;
  absl::Status Destroy(const Device& device) override;
  absl::Status Up(const Device& device) override;
  absl::Status Down(const Device& device) override;
  absl::Status Connect(const Device& device, const mirror::Peering& peering) override;
  absl::Status Disconnect(const Device& device) override;
  absl::Status SkipFirstSync(const Device& device) override;
  absl::Status Promote(const Device& device, Force force) override;
  absl::Status Demote(const Device& device) override;
  absl::Status Resume(const Device& device) override;
  absl::Status Abandon(const Device& device) override;
  absl::Status Format(const Device& device) override;
  absl::Status Mount(const Device& device) override;
  absl::Status Unmount(const Device& device) override;
  absl::Status CheckNoOpenFiles(const Device& device) override;
  absl::Status MountKept(const Device& device) override;
  absl::Status Extend(const Device& device, int64_t bytes) override;
  absl::Status Grow(const Device& device) override;
  absl::Status StartVerify(const Device& device) override;

 private:
  friend class DrbdModel;

  // The other end of the connection, if packets reach it.
  ModelDevice* PeerOf(const std::string& resource);
  void Tick(const std::string& resource);
  void Handshake(const std::string& resource, ModelHost& other);
  void BeginResync(const std::string& resource);
  void LoseConnection(const std::string& resource, mirror::Connection next);
  void ContinueAlone(const std::string& resource);
  void CompleteWrites(const std::string& resource);

  DrbdModel& model_;
  std::map<std::string, ModelDevice> devices_;  // By resource. Entries are never erased.
};

class DrbdModel {
 public:
  ModelHost& HostAt(const std::string& address) {
    return hosts_.try_emplace(address, *this).first->second;
  }

  // No packet reaches or leaves the host. Each cut needs its own Heal.
  void Cut(const std::string& address) { cuts_.insert(address); }
  void Heal(const std::string& address) { cuts_.extract(address); }

  // Lets time pass: hosts connect, notice silence, and finish resyncs.
  void Tick();

  int timeout_ticks = 3;
  int resync_ticks = 3;

 private:
  friend class ModelHost;

  ModelHost* Reach(const std::optional<mirror::Peering>& peering);

  std::map<std::string, ModelHost> hosts_;
  std::multiset<std::string> cuts_;
  int64_t last_id_ = 0;
};

}  // namespace keelson::testing
