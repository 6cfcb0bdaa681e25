#include "tests/hosts/host_faults.h"

#include <utility>

namespace keelson::sim {

using std::chrono::milliseconds;

HostFaults::HostFaults(SimCluster& cluster, Hosts& hosts, OldBackup& backup)
    : cluster_(cluster), hosts_(hosts), backup_(backup) {
  AddOfHosts();
  AddOfEngines();
  AddOfStore();
  // Each seed has some of them.
  std::erase_if(kinds_, [this](const Fault&) { return cluster_.dice().OneIn(4); });
}

void HostFaults::AddOfHosts() {
  kinds_.push_back({"agent killed", [this](SimHost& host, SimMember&) {
                      host.KillAgent();
                      Later(5, 4000, [&host] { host.StartAgent(); });
                    }});
  kinds_.push_back({"host without power", [this](SimHost& host, SimMember&) {
                      host.LosePower();
                      Later(500, 30000, [&host] { host.Boot(); });
                    }});
  kinds_.push_back({"agent paused", [this](SimHost& host, SimMember&) {
                      host.Pause();
                      Later(100, 20000, [&host] { host.Resume(); });
                    }});
  kinds_.push_back({"host cut off from the store", [this](SimHost& host, SimMember&) {
                      host.Cut();
                      const Duration time =
                          cluster_.dice().Between(milliseconds(200), milliseconds(30000));
                      // Also after the end of the faults: each cut has its own end.
                      cluster_.world().After(time, [&host] { host.Restore(); });
                    }});
  kinds_.push_back({"engine hangs", [this](SimHost& host, SimMember&) {
                      host.HangEngine(
                          cluster_.dice().Between(milliseconds(500), milliseconds(12000)));
                    }});
  kinds_.push_back({"disk full", [this](SimHost& host, SimMember&) {
                      host.SetSpareSpace(cluster_.dice().OneIn(2));
                      host.SetDiskFull(true);
                      Later(500, 20000, [&host] { host.SetDiskFull(false); });
                    }});
  kinds_.push_back({"engine without its disk", [this](SimHost& host, SimMember&) {
                      host.SetEngineDiskMounted(false);
                      Later(500, 30000, [&host] { host.SetEngineDiskMounted(true); });
                    }});
  kinds_.push_back({"container ends", [](SimHost& host, SimMember&) { host.EndSomeContainer(); }});
}

// These faults may outlast the grace period, so that containers are replaced.
void HostFaults::AddOfEngines() {
  kinds_.push_back({"engine stopped", [this](SimHost& host, SimMember&) {
                      host.StopEngine(cluster_.dice().OneIn(2) ? SimHost::LiveRestore::kYes
                                                               : SimHost::LiveRestore::kNo);
                      Later(500, 50000, [&host] { host.StartEngine(); });
                    }});
  kinds_.push_back({"engine killed in a start", [this](SimHost& host, SimMember&) {
                      host.KillEngineInNextStart(
                          [this, &host] { Later(500, 50000, [&host] { host.StartEngine(); }); });
                    }});
  kinds_.push_back({"overlay cut", [this](SimHost& host, SimMember&) {
                      for (auto& other : hosts_) {
                        if (other.get() == &host || cluster_.dice().OneIn(5)) continue;
                        other->SetOverlayCut(host.name(), true);
                        Later(20000, 50000,
                              [&other, &host] { other->SetOverlayCut(host.name(), false); });
                      }
                    }});
}

void HostFaults::AddOfStore() {
  const auto crash = [this](SimMember& member, int64_t longest_ms) {
    if (!member.up()) return;
    member.Crash();
    cluster_.StartLater(member, cluster_.dice().Between(milliseconds(5), milliseconds(longest_ms)));
  };
  kinds_.push_back({"member killed", [crash](SimHost&, SimMember& one) { crash(one, 3000); }});
  kinds_.push_back({"leader killed", [this, crash](SimHost&, SimMember& one) {
                      SimMember* const leader = cluster_.Leader();
                      crash(leader != nullptr ? *leader : one, 3000);
                    }});
  kinds_.push_back({"no majority", [this, crash](SimHost&, SimMember& one) {
                      for (auto& member : cluster_.members()) {
                        if (member.get() != &one) crash(*member, 25000);
                      }
                    }});
  kinds_.push_back(
      {"store restored from a backup", [this](SimHost&, SimMember&) { backup_.Restore(); }});
  kinds_.push_back({"member paused", [this](SimHost&, SimMember& one) {
                      if (!one.up() || one.paused()) return;
                      one.Pause();
                      Later(50, 5000, [&one] { one.Resume(); });
                    }});
}

void HostFaults::Later(int64_t low_ms, int64_t high_ms, std::function<void()> task) {
  const Duration delay = cluster_.dice().Between(milliseconds(low_ms), milliseconds(high_ms));
  cluster_.world().After(delay, [this, task = std::move(task)] {
    if (!stopped_) task();
  });
}

void HostFaults::NextSoon() {
  Later(200, 6000, [this] {
    if (!kinds_.empty()) {
      const Fault& fault = kinds_[cluster_.dice().Below(kinds_.size())];
      ++faults_;
      cluster_.Count("fault: " + fault.name);
      fault.strike(*hosts_[cluster_.dice().Below(hosts_.size())], cluster_.AnyMember());
    }
    NextSoon();
  });
}

void HostFaults::HealEverything() {
  stopped_ = true;
  cluster_.HealEverything();
  for (auto& host : hosts_) {
    host->SetDiskFull(false);
    host->SetEngineDiskMounted(true);
    for (auto& other : hosts_) host->SetOverlayCut(other->name(), false);
    host->KillEngineInNextStart(nullptr);
    host->StartEngine();
    host->Resume();
    host->Boot();
    host->StartAgent();
  }
}

}  // namespace keelson::sim
