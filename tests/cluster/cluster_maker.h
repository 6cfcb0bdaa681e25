// A cluster on paper: hosts and applications as the store would have them, and agents that do at
// once what they are told.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/planner.h"
#include "gtest/gtest.h"
#include "tests/model/specs.h"

namespace keelson::testing {

inline model::Shared<model::ServiceSpec> SpecOf(const std::string& json) {
  return Parsed<model::Shared<model::ServiceSpec>>(json);
}

class ClusterMaker {
 public:
  const model::ClusterView& view() const { return view_; }

  void Host(const std::string& name, std::vector<std::string> volumes = {}) {
    const model::HostInfo host{.address = "10.0.0.1",
                               .subnet = 1,
                               .cpus = 2,
                               .memory = int64_t{4} << 30,
                               .engine = model::EngineFacts{"20.10", "linux", "x86_64"},
                               .volumes = std::move(volumes),
                               .other_volumes = std::vector<std::string>()};
    Put(model::InfoKey(name), model::ToJson(host));
    Put(model::LiveKey(name), "{}");
  }
  template <typename Change>
  void ChangeHost(const std::string& name, Change change) {
    model::HostInfo host = *view_.hosts().at(name).info;
    change(host);
    if (host != *view_.hosts().at(name).info) Put(model::InfoKey(name), model::ToJson(host));
  }
  // As `kvctl node rm` does.
  void RemoveHost(const std::string& name) {
    std::vector<model::TaskId> tasks;
    for (const auto* const task : view_.TasksOn(name)) tasks.push_back(task->first);
    for (const model::TaskId& task : tasks) {
      for (const auto& key : {AllocationKey(task), EndpointKey(task), TaskStatusKey(task)})
        Delete(key);
    }
    Delete(model::LiveKey(name));
    Delete(model::InfoKey(name));
  }
  void HoldPort(const std::string& name, int64_t port, const std::string& holder) {
    model::HostInfo host = *view_.hosts().at(name).info;
    host.held_ports.push_back({port, "tcp", holder});
    Put(model::InfoKey(name), model::ToJson(host));
  }
  void Settings(const std::string& name, const model::HostSettings& settings) {
    Put(model::SettingsKey(name), model::ToJson(settings));
  }
  void Lose(const std::string& name) { Delete(model::LiveKey(name)); }
  void Await(const std::string& name, bool awaited) { view_.SetAwaited(name, awaited); }
  void Return(const std::string& name) { Put(model::LiveKey(name), "{}"); }

  // `services` is the JSON of that member of an application.
  void Up(const std::string& app, const std::string& services, const std::string& volumes = "{}") {
    // A rollback may have stored a release.
    const auto known = view_.apps().find(model::AppId(app));
    if (known != view_.apps().end() && !known->second.releases.empty())
      releases_ = std::max(releases_, known->second.releases.rbegin()->first);
    const model::Release release{
        .number = ++releases_,
        .application = Parsed<model::ApplicationSpec>(R"({"services":)" + services +
                                                      R"(,"volumes":)" + volumes + "}")};
    Put(model::ReleaseKey(model::AppId(app), release.number), model::ToJson(release));
    Want(app, {.release = release.number});
  }
  void Want(const std::string& app, const model::DesiredState& desired) {
    Put(model::DesiredStateKey(model::AppId(app)), model::ToJson(desired));
  }
  void Down(const std::string& app) { Delete(model::DesiredStateKey(model::AppId(app))); }
  void ForgetApp(const std::string& name) {
    const model::AppId app(name);
    const model::AppView known = view_.apps().at(app);
    for (const auto& [number, release] : known.releases) Delete(model::ReleaseKey(app, number));
    Delete(model::DesiredStateKey(app));
    Delete(model::RolloutStatusKey(app));
  }
  void Run(const std::string& app, const std::string& job, const std::string& spec) {
    Put(model::JobKey({model::AppId(app), job}), model::ToJson(model::Job{.spec = SpecOf(spec)}));
  }
  void EndRun(const std::string& app, const std::string& job) {
    Delete(model::JobKey({model::AppId(app), job}));
  }
  int64_t last_release() const { return releases_; }

  // The status that an agent reports of a container.
  void Say(const model::TaskId& name, model::TaskStatus status) {
    status.slot = view_.tasks().at(name).allocation->slot;
    Put(model::TaskStatusKey(name), model::ToJson(status));
  }

  // The store has lost an allocation, and the host reports the container as an orphan.
  void Forget(const model::TaskId& name) {
    const model::Task task = view_.tasks().at(name);
    Delete(model::AllocationKey(name));
    Delete(model::EndpointKey(name));
    model::TaskStatus status = *task.status;
    status.orphan = model::OrphanReportOf(*task.allocation);
    Put(model::TaskStatusKey(name), model::ToJson(status));
  }

  // Makes one decision of the scheduler, and returns its number of actions.
  size_t Step() {
    const schedule::Decision decision = Decide();
    Make(decision, decision.actions.size());
    CheckInvariants();
    return decision.actions.size();
  }
  schedule::Decision Decide() { return schedule::Schedule(view_, ++now_); }
  model::Millis now() const { return now_; }
  void Pass(model::Millis time) { now_ += time; }

  // Writes the first `max` actions, each in a transaction of its own.
  void Make(const schedule::Decision& decision, size_t max) {
    for (size_t i = 0; i < std::min(max, decision.actions.size()); ++i) {
      ++revision_;
      for (const schedule::Write& write : WritesOf(decision.actions[i])) {
        EXPECT_EQ(view_.Apply(write.key, write.value ? &*write.value : nullptr, revision_),
                  absl::OkStatus());
      }
    }
  }

  // Allocates a container on `host` without the scheduler.
  void Allocate(const std::string& app, const std::string& service, const std::string& host,
                const model::Shared<model::ServiceSpec>& spec) {
    const model::Allocation allocation{
        .slot = {{model::AppId(app), service}, revision_}, .release = 1, .spec = spec};
    Put(model::AllocationKey(
            {host, model::AllocationId(service + "-" + std::to_string(revision_))}),
        model::ToJson(allocation));
  }

  // Agents of live hosts do what they are told: containers are ready, or gone. A service in `fails`
  // ends at once with 1, one in `ends` with 0.
  void Obey() {
    const auto containers = view_.tasks();
    for (const auto& [name, container] : containers) {
      if (!view_.hosts().at(name.host).live) continue;
      if (!container.allocation) {
        Delete(model::TaskStatusKey(name));
        continue;
      }
      if (container.status) continue;
      if (!EnterVolumes(*container.allocation)) continue;
      const std::string& service = container.allocation->service();
      const bool failed =
          fails.contains(service) && fails.at(service) == container.allocation->release;
      model::TaskStatus state{
          .phase = model::Phase::kRunning, .health = model::Health::kReady, .container = "c"};
      if (failed) state = {.phase = model::Phase::kFailed, .container = "c", .exit_code = 1};
      if (ends.contains(service)) state = {.phase = model::Phase::kComplete, .container = "c"};
      Say(name, state);
    }
  }

  // Until nothing changes any more.
  void Settle() {
    for (int turn = 0; turn < 100; ++turn) {
      if (Step() == 0 && turn > 0) {
        const int64_t before = revision_;
        Obey();
        if (revision_ == before) return;
      }
      Obey();
    }
    ADD_FAILURE() << "the scheduler never comes to rest";
  }

  // The hosts of a service's containers, one for each.
  std::vector<std::string> HostsOf(const std::string& service) const {
    std::vector<std::string> hosts;
    for (const auto& [name, container] : view_.tasks()) {
      if (container.allocation && container.allocation->service() == service) {
        hosts.push_back(name.host);
      }
    }
    return hosts;
  }
  std::vector<std::string> ImagesOf(const std::string& service) const {
    std::vector<std::string> images;
    for (const auto& [name, container] : view_.tasks()) {
      if (!container.allocation || container.allocation->service() != service) continue;
      images.push_back(container.allocation->spec->image);
    }
    return images;
  }
  std::vector<std::string> IdsOf(const std::string& service) const {
    std::vector<std::string> ids;
    for (const auto& [name, container] : view_.tasks()) {
      if (container.allocation && container.allocation->service() == service)
        ids.push_back(name.allocation.str());
    }
    return ids;
  }
  const model::RolloutStatus& StatusOf(const std::string& app) const {
    return *view_.apps().at(model::AppId(app)).status;
  }

  std::map<std::string, int64_t> fails = {};  // service: the release with which it does
  std::map<std::string, bool> ends = {};
  std::map<std::string, std::string> image_volumes = {};      // image: the target of its VOLUME
  std::map<std::string, std::set<std::string>> lacking = {};  // host path: the hosts without it

  void Put(const std::string& key, const std::string& value) {
    EXPECT_EQ(view_.Apply(key, &value, ++revision_), absl::OkStatus());
  }
  void PutUnreadable(const std::string& key, const std::string& value) {
    EXPECT_FALSE(view_.Apply(key, &value, ++revision_).ok());
  }
  void Delete(const std::string& key) { view_.Apply(key, nullptr, ++revision_).IgnoreError(); }

 private:
  // Returns false if the agent refuses the container.
  bool EnterVolumes(const model::Allocation& allocation) {
    for (const model::MountSpec& mount : allocation.spec->mounts) {
      if (!lacking[mount.source].contains(allocation.host) || allocation.create_host_paths)
        continue;
      Say(allocation.task(), {.phase = model::Phase::kFailed, .health = model::Health::kRefused});
      return false;
    }
    std::vector<model::DataMount> data = model::DataOf(allocation);
    if (const auto declared = image_volumes.find(allocation.spec->image);
        declared != image_volumes.end()) {
      if (auto mount = ImageVolumeOf(allocation.slot, *allocation.spec, declared->second))
        data.push_back(*mount);
    }
    ChangeHost(allocation.host, [&](model::HostInfo& host) {
      for (const model::DataMount& mount : data) {
        const auto claim = allocation.new_volumes.find(mount.name);
        const bool claimed = claim != allocation.new_volumes.end();
        if (!host.HasVolume(mount.name)) host.volumes.push_back(mount.name);
        if (!claimed && host.volume_records.contains(mount.name)) continue;
        host.volume_records[mount.name] = {allocation.host,
                                           allocation.slot,
                                           mount.kind,
                                           mount.path,
                                           claimed ? claim->second.generation : allocation.since,
                                           !claimed};
      }
    });
    return true;
  }

  // At most one container more than slots while one is replaced.
  void CheckInvariants() const {
    std::map<model::SlotId, int> of_slot;
    for (const auto& [name, container] : view_.tasks()) {
      if (!container.allocation || container.allocation->slot.is_global()) continue;
      if (!view_.hosts().at(name.host).live) continue;
      EXPECT_LE(++of_slot[container.allocation->slot], 2) << name.allocation.str();
    }
  }

  model::ClusterView view_;
  int64_t revision_ = 0;
  int64_t releases_ = 0;
  int64_t now_ = 1000;
};

}  // namespace keelson::testing
