// Reads from the kernel which ports other programs hold, and what the containers use.
#pragma once

#include "cluster/agent/host.h"
#include "cluster/agent/monitors/foreign_ports.h"
#include "cluster/agent/monitors/usage_meter.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the process.
class HostMonitor {
 public:
  // `workers` and `host` outlive it.
  HostMonitor(client::EventLoop loop, engine::Workers& workers, Host& host);

  void Start();

 private:
  Background ScanPorts();
  Background MeasureUsage();

  const client::EventLoop loop_;
  engine::Workers& workers_;
  Host& host_;
  ForeignPorts foreign_ports_;  // used by one worker at a time
  UsageMeter meter_;
  Scope scope_;
};

}  // namespace keelson::agent
