// The driver of mirrored volumes for DRBD 8.4, which is part of Linux.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/mirror/driver.h"

namespace keelson::drbd {

struct DriverOptions {
  // An absolute path of at most 71 characters, for the script that the kernel runs. Its file system
  // must allow programs, which /run often does not.
  std::string handler_directory = {};
  // Runs with the resource's name as a further argument: when a primary has lost its peer, and
  // before it starts a resync. Exit code 0 lets DRBD continue.
  std::vector<std::string> fence_command = {};
  std::optional<std::string> image_directory = {};  // CheckSupport tests its file system.
};

// Changes nothing on the host. Any thread may call the driver.
std::unique_ptr<mirror::Driver> MakeDriver(DriverOptions options);

}  // namespace keelson::drbd
