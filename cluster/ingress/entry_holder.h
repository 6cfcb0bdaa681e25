// Keeps the entry addresses that the scheduler leader assigns to this host, and reports them.
#pragma once

#include <string>

#include "cluster/agent/host.h"
#include "cluster/ingress/held_addresses.h"

namespace keelson::ingress {

// Loop thread only. It lives as long as the loop runs anything.
class EntryHolder {
 public:
  EntryHolder(const client::Client& client, agent::Host& host, std::string name,
              const std::string& run_directory)
      : loop_(client),
        host_(host),
        name_(std::move(name)),
        held_(run_directory),
        worker_(loop_, 1) {}

  void Start();

 private:
  agent::Background Run();
  HeldAddresses::Desired DesiredNow() const;

  const client::EventLoop loop_;
  agent::Host& host_;
  const std::string name_;
  HeldAddresses held_;  // The worker's while it reconciles.
  engine::Workers worker_;
  agent::Scope scope_;
};

// Removes all entry addresses from this host. Blocks.
absl::Status RemoveEntryAddresses(const std::string& run_directory);

}  // namespace keelson::ingress
