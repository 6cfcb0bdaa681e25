// Copies files between this machine and a container or a volume, as `docker cp` does.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "cluster/api/host_client.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// One argument of a copy: "web:/etc/app.conf", "./app.conf" or "-".
struct CopyEnd {
  std::string owner = {};  // a service or a volume; empty for this machine
  std::string path = {};
};
CopyEnd ParseCopyEnd(const std::string& word);

struct Copy {
  api::HostAddress host = {};
  api::FilesPlace place = {};
  std::string local = {};  // "-": a tar archive on standard input or output
  bool to_host = false;
  // Also keeps the owners of fetched files, and gives a volume those of the copied directory.
  bool archive = false;
};
absl::Status CopyFiles(Invocation& invocation, api::HostClient& hosts, const Copy& copy);

}  // namespace keelson::kvctl
