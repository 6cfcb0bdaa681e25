// Copies the files that applications ship from the store to this host's disk.
//
//   DIRECTORY/files/SHA256-MODE-UID-GID     one file
//   DIRECTORY/trees/SHA256/                 a read-only directory, named by its manifest
//   DIRECTORY/trees/MODE-UID-GID-SHA256/    the same with the modes and owners of the project
//   DIRECTORY/data/NAME/                    a data directory; see also cluster/content/store.h
//   DIRECTORY/containers/ID/resolv.conf     of one allocation
//   DIRECTORY/old/                          entries that are being removed
//   SECRETS/files/NAME-MODE-UID-GID         a secret, in memory
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/background.h"
#include "cluster/agent/disk.h"
#include "cluster/agent/network/host_subnet.h"
#include "cluster/agent/tasks/local_state.h"
#include "cluster/agent/tasks/start_gates.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// The host's paths of a service's mounts, by target.
using Paths = std::map<std::string, std::string>;

// Loop thread only. It lives as long as the loop runs anything.
class Files {
 public:
  struct Options {
    std::string directory = {};
    std::string secrets = {};
  };

  // `workers` and `disk` outlive it.
  Files(const client::Client& client, engine::Workers& workers, Disk& disk, Options options);

  // Fetches the mounts that come from the store and are not on the disk yet. Waits while the store
  // is unavailable. An error names the file.
  client::Future<Paths> Fetch(std::vector<model::MountSpec> mounts);

  // Derives the container's /etc/resolv.conf from the host's, writes it, and yields its path.
  client::Future<std::string> WriteResolvConf(const model::Allocation& allocation,
                                              const HostSubnet& subnet);

  // Removes the files that none of `allocations` needs.
  // REQUIRES: the host has no container of any other allocation.
  void Sweep(const Allocations& allocations);

  StartGates gates() const { return {disk_, options_.directory, options_.secrets}; }

  std::vector<std::string> DataDirectories() const;
  std::string DataDirectoryOf(const std::string& name) const;

 private:
  enum class Encoding { kPlain, kSealed };

  // Returns nothing for a mount that does not come from the store.
  std::optional<std::string> PathOf(const model::MountSpec& mount) const;
  std::string DirectoryOf(const model::AllocationId& id) const;
  client::Future<std::string> ReadOnce(std::string name, Encoding encoding);
  client::Future<std::string> Read(std::string name, Encoding encoding);
  client::Future<Done> FetchFile(model::MountSpec mount, std::string path);
  client::Future<Done> FetchTree(model::MountSpec mount, std::string path);

  const client::Kv kv_;
  const client::EventLoop loop_;
  engine::Workers& workers_;
  Disk& disk_;
  const Options options_;
  int64_t tree_writes_ = 0;  // names the directories that are being written
  int64_t moved_ = 0;        // names the entries of old/
  bool first_sweep_ = true;  // the previous agent may have left entries in old/
};

}  // namespace keelson::agent
