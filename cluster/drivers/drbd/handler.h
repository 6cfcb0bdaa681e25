// The script that the kernel runs on DRBD's events.
//
// The module has one such program for all resources, usually drbdadm. The script takes its place,
// handles the events of registered devices, and passes all others to the former program.
#pragma once

#include <mutex>
#include <string>

#include "cluster/drivers/drbd/driver.h"

namespace keelson::drbd {

// Any thread.
class Handler {
 public:
  // `parameter` is the file of the module's parameter usermode_helper.
  Handler(DriverOptions options, std::string parameter);

  absl::Status Install();
  // Replaces a script that an earlier agent has installed with another command.
  absl::Status Refresh();

  // A registration says that the resource and its minor are Keelson's. It ends with a reboot.
  absl::Status Register(const mirror::Device& device) const;
  void Unregister(const mirror::Device& device) const;
  bool IsRegistered(const mirror::Device& device) const;

 private:
  std::string Path(const std::string& name) const;
  std::string Script() const;

  const DriverOptions options_;
  const std::string parameter_;
  const std::string boot_id_;
  std::mutex installing_;
};

}  // namespace keelson::drbd
