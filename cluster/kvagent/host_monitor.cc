#include "cluster/kvagent/host_monitor.h"

#include <utility>

namespace keelson::agent {

HostMonitor::HostMonitor(client::EventLoop loop, engine::Workers& workers, Host& host)
    : loop_(std::move(loop)), workers_(workers), host_(host) {}

void HostMonitor::Start() {
  scope_.Spawn(ScanPorts());
  scope_.Spawn(MeasureUsage());
}

Background HostMonitor::ScanPorts() {
  constexpr absl::Duration kInterval = absl::Seconds(10);
  while (true) {
    OwnContainers own;
    for (const auto& [id, status] : host_.statuses()) {
      if (!status.container.empty()) own.ids.insert(status.container);
      if (!status.address.empty()) own.addresses.insert(status.address);
    }
    const auto scan = [this, own]() -> absl::StatusOr<std::vector<model::HeldPort>> {
      return foreign_ports_.Scan(own);
    };
    KEELSON_AWAIT_RESULT(held, workers_.Run(scan));
    if (held.ok()) host_.SetHeldPorts(*held);
    KEELSON_AWAIT(loop_.Sleep(kInterval));
  }
}

Background HostMonitor::MeasureUsage() {
  constexpr absl::Duration kFirstDelay = absl::Seconds(5);
  constexpr absl::Duration kInterval = absl::Seconds(30);
  KEELSON_AWAIT(loop_.Sleep(kFirstDelay));
  while (true) {
    std::map<model::AllocationId, int64_t> processes;
    for (const auto& [id, status] : host_.statuses()) {
      const auto container = host_.containers().Find(id);
      if (container && container->process != 0) processes[id] = container->process;
    }
    const auto measure = [processes]() -> absl::StatusOr<UsageMeter::Measured> {
      UsageMeter::Measured all;
      for (const auto& [id, process] : processes) {
        if (const auto use = engine::UseOf(process)) all[id] = *use;
      }
      return all;
    };
    KEELSON_AWAIT_RESULT(measured, workers_.Run(measure));
    if (measured.ok()) host_.SetUsage(meter_.Update(*measured, loop_.Now()));
    KEELSON_AWAIT(loop_.Sleep(kInterval));
  }
}

}  // namespace keelson::agent
