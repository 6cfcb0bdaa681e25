#include "tests/mirror/sim_mirrors.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/keelson/internal/core.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/mirror/conversion.h"
#include "cluster/mirror/mirror_agent.h"
#include "cluster/mirror/saved_mirrors.h"

namespace keelson::sim {
namespace {

using std::chrono::milliseconds;

constexpr char kDataDirectory[] = "/var/lib/kvagent";

// A conversion needs a sender, also in the runs without moves. These have no foreign containers.
struct IdleSender : agent::MoveSender {
  client::Future<client::Done> CheckIdle(agent::SharedMoveWork) override {
    co_return client::Done();
  }
};

}  // namespace

struct SimMirrors::Extension {
  Extension(SimMirrors& all, SimHost& host, const SimHost::AgentParts& given)
      : mirrors({.client = given.parts.client,
                 .host = given.host,
                 .link = given.parts.link,
                 .workers = given.parts.workers,
                 .disk = given.parts.disk,
                 .sensors = given.parts.sensors,
                 .data_directory = kDataDirectory,
                 .drive = std::bind_front(&SimMirrors::Drive, &all, std::ref(host),
                                          client::EventLoop(given.parts.client)),
                 .read_link = [](const std::string&) { return std::nullopt; },
                 .fetch_image = given.events.fetch_image,
                 .new_secret = [&all] { return absl::StrCat(all.cluster_.dice().Next()); },
                 .now = given.events.now,
                 .log = given.events.log}),
        conversions(mirrors, given.engine, given.trees) {
    given.host.moves().SetSender(&sender);
    given.host.moves().SetReceiver(model::Move::Kind::kConvert, &conversions);
    client::EventLoop(given.parts.client).Post([this] { mirrors.Start(); });
  }

  IdleSender sender;
  mirror::MirrorAgent mirrors;
  mirror::ConversionReceiver conversions;
};

SimMirrors::SimMirrors(SimCluster& cluster, Rules& rules, Hosts& hosts)
    : cluster_(cluster), rules_(rules), hosts_(hosts) {
  drbd_.timeout_ticks = static_cast<int>(1 + cluster.dice().Below(15));
  drbd_.resync_ticks = static_cast<int>(1 + cluster.dice().Below(15));
  for (const auto& one : hosts) {
    SimHost& host = *one;
    KernelOf(host).handler = std::bind_front(&SimMirrors::RunHandler, this, std::ref(host));
    // DRBD does not always ask, so the agent's own fence has to be enough.
    KernelOf(host).handler_of_promote = [](const std::string&) { return true; };
    host.extensions.emplace_back([this, &host](const SimHost::AgentParts& parts) {
      return std::make_shared<Extension>(*this, host, parts);
    });
    host.find_mounted = [this, &host](const std::string& name) {
      return DeviceOf(host, name).state.mounted ? &file_systems_ : nullptr;
    };
    host.on_power_loss = [this, &host] {
      for (const auto& loop : std::exchange(handlers_[host.name()], {})) loop->End();
      KernelOf(host).LosePower();
    };
  }
  Tick();
}

testing::ModelDevice& SimMirrors::DeviceOf(const SimHost& host, const std::string& mirror) {
  return KernelOf(host).devices()[mirror::kResourcePrefix + mirror];
}

// Time passes before a call takes effect, and again before the agent has its result.
client::Future<client::Done> SimMirrors::Drive(SimHost& host, const client::EventLoop& loop,
                                               mirror::DriverCall call) {
  const auto delay = [this] {
    return cluster_.dice().Between(milliseconds(1),
                                   milliseconds(cluster_.dice().OneIn(40) ? 1500 : 20));
  };
  const client::Promise<client::Done> result(loop);
  cluster_.world().After(delay(), [=, this, &host, call = std::move(call), caller = host.agent()] {
    if (host.agent() != caller) return;
    const absl::Status status = call(KernelOf(host));
    cluster_.world().After(delay(), [result, status] {
      status.ok() ? result.Set(client::Done()) : result.Set(status);
    });
  });
  return result.GetFuture();
}

// The handler is a process of its own, with its own connection to the store.
void SimMirrors::RunHandler(SimHost& host, const std::string& resource,
                            testing::ModelDevice::Done respond) {
  const auto loop = std::make_shared<AgentLoop>(cluster_.world(), 0);
  const auto client = std::make_shared<client::Client>(std::make_shared<client::internal::Core>(
      client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop,
      std::make_shared<MemberLink>(cluster_, loop, host.way())));
  cluster_.world().Keep(client);
  handlers_[host.name()].insert(loop);
  const auto exit = [this, &host,
                     respond = std::move(respond)](const absl::StatusOr<client::Done>& fenced) {
    cluster_.Count(fenced.ok() ? "fence handlers that succeeded" : "fence handlers that refused");
    if (fenced.ok() && !host.has_agent()) cluster_.Count("fences without an agent");
    respond(fenced.ok());
  };
  loop->After(absl::FromChrono(cluster_.dice().Between(milliseconds(5), milliseconds(800))),
              [this, &host, resource, exit, own = client.get()] {
                mirror::HandleFence(*own, host.disk(), kDataDirectory, resource, Now()).Then(exit);
              });
}

void SimMirrors::Tick() {
  cluster_.world().After(milliseconds(200), [this] { Tick(); });
  drbd_.Tick();
  for (const auto& host : hosts_) {
    if (host->has_power()) RunContainers(*host);
  }
}

void SimMirrors::RunContainers(SimHost& host) {
  for (const auto& [id, container] : host.engine().containers()) {
    if (container.status != "running") continue;
    for (const std::string& volume : testing::FakeEngine::VolumesOf(container)) {
      const auto alias = host.engine().volumes().find(volume);
      const JsonValue* const labels =
          alias != host.engine().volumes().end() ? alias->second.Find("Labels") : nullptr;
      const std::string name = labels != nullptr ? labels->TextOf(mirror::kMirrorLabel) : "";
      if (name.empty() && AcknowledgedOn(volume) > 0)
        rules_.Broken(
            absl::StrCat(container.name, " runs on a plain ", volume, " on ", host.name()));
      if (name.empty()) continue;
      const testing::ModelDevice& device = DeviceOf(host, name);
      // The driver has killed it, or Docker would have refused to start it.
      if (!device.state.mounted) {
        host.Halt(id);
        break;
      }
      if (!device.waiting.empty() || cluster_.dice().OneIn(2)) continue;
      const int64_t number = ++last_number_;
      const auto done = [=, this, &host, writer = id](bool acknowledged) {
        if (!acknowledged) return cluster_.Count("mirrored writes that failed");
        OnAcknowledged(host, name, on_acknowledged ? name : volume, number);
        const auto* const waiting = host.engine().Find(writer);
        if (on_acknowledged && waiting != nullptr && waiting->status == "running")
          on_acknowledged(host, volume);
      };
      KernelOf(host).Write(mirror::kResourcePrefix + name, number, done);
    }
  }
}

bool SimMirrors::HasAllWrites(const testing::ModelDevice& device, const std::string& volume) {
  const std::vector<int64_t>& writes = acknowledged_[volume];
  return std::includes(device.image.data.begin(), device.image.data.end(), writes.begin(),
                       writes.end());
}

bool SimMirrors::HasCompleteImage(const std::string& mirror) {
  return std::any_of(hosts_.begin(), hosts_.end(), [&](const auto& host) {
    const testing::ModelDevice& device = DeviceOf(*host, mirror);
    return device.image.filesystem_bytes > 0 && HasAllWrites(device, mirror);
  });
}

void SimMirrors::OnAcknowledged(SimHost& host, const std::string& mirror, const std::string& volume,
                                int64_t number) {
  const testing::ModelDevice& device = DeviceOf(host, mirror);
  const std::vector<int64_t>& writes = acknowledged_[volume];
  if (!writes.empty() &&
      !std::binary_search(device.image.data.begin(), device.image.data.end(), writes.back()))
    rules_.Broken(absl::StrCat(host.name(), " writes to a copy of ", volume,
                               " that lacks acknowledged writes"));
  acknowledged_[volume].push_back(number);
  if (std::exchange(last_writer_[volume], host.name()) != host.name() && writes.size() > 1)
    cluster_.Count("mirrored volumes that changed their host");
  if (device.state.connection >= mirror::Connection::kConnected) return;
  cluster_.Count("writes acknowledged without the copy");
  const model::Mirror* const record = FindMirror(rules_.truth(), mirror);
  // A record from a backup claims nothing until the scheduler has validated it.
  const bool is_valid =
      record != nullptr &&
      (!rules_.was_restored() || record->store == mirror::StoreName(host.way()->store));
  if (is_valid && !record->forced &&
      (record->primary != host.name() || IsCopyCurrent(rules_.truth(), mirror, *record)))
    rules_.Broken(absl::StrCat(host.name(), " acknowledges a write to ", volume,
                               " alone before the record has changed"));
}

std::string SimMirrors::Trouble() {
  const model::ClusterView& view = rules_.truth();
  for (const auto& [volume, writes] : acknowledged_) {
    const auto record = view.resources().volumes().find(volume);
    if (!writes.empty() && (record == view.resources().volumes().end() || !record->second.mirror))
      return volume + " has lost its record";
  }
  for (const auto& [key, record] : view.records().Of<model::Mirror>()) {
    const mirror::MirrorStatus status = mirror::StatusOf(view, key.name);
    if (status.state != mirror::MirrorStatus::State::kCurrent || record.move_to || record.removed)
      return absl::StrCat(key.name, ": ", status.detail, "; ", ToJson(record));
    for (const auto& host : hosts_) {
      const testing::ModelDevice& device = DeviceOf(*host, key.name);
      const bool is_member = record.hosts().contains(host->name());
      if (device.image.filesystem_bytes != (is_member ? record.bytes : 0))
        return absl::StrCat(host->name(), " has ", device.image.filesystem_bytes, " bytes of ",
                            key.name);
      for (const auto& [volume, held] : VolumesOfMirror(view, key.name)) {
        if (is_member && !record.kept.contains(host->name()) && !HasAllWrites(device, volume))
          return absl::StrCat("the copy of ", volume, " on ", host->name(),
                              " lacks acknowledged writes");
      }
    }
  }
  return "";
}

}  // namespace keelson::sim
