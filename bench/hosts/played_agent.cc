#include "bench/hosts/played_agent.h"

#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/check.h"
#include "cluster/model/keys.h"

namespace keelson::bench {

model::HostInfo InfoOf(const std::string& name) {
  return {.address = absl::StrCat(name, ".example"),
          .port = 7600,
          .subnet = 1,
          .cpus = 16,
          .memory = int64_t{64} << 30,
          .engine = model::EngineFacts{"20.10", "linux", "x86_64"},
          .version = "0.1.0"};
}

PlayedAgent::PlayedAgent(std::unique_ptr<client::Client> client, client::internal::Scheduler& loop,
                         Options options)
    : client_(std::move(client)),
      loop_(loop),
      options_(std::move(options)),
      publisher_(*client_),
      heartbeat_(*client_, publisher_, options_.name, [](auto) {}) {}

void PlayedAgent::Start() {
  publisher_.Set(model::InfoKey(options_.name), model::ToJson(InfoOf(options_.name)));
  heartbeat_.Start();
  watcher_ =
      client_->Watch({{.range = client::KeyRange::Prefix(model::AllocationsPrefix(options_.name))}},
                     {.initial_state = true});
  Next();
}

void PlayedAgent::Next() {
  watcher_->NextAsync().Then([this](const absl::StatusOr<client::WatchBatch>& batch) {
    KEELSON_CHECK(batch.ok(), "a watch that begins with the state goes on for ever");
    Take(*batch);
    Next();
  });
}

void PlayedAgent::Take(const client::WatchBatch& batch) {
  if (batch.kind == client::WatchBatch::Kind::kResyncEnd) watches_ = true;
  for (const client::WatchEvent& event : batch.events) {
    const model::AllocationId id = model::ParseKey(event.kv.key).value().allocation;
    if (event.type == client::WatchEvent::Type::kPut) {
      Begin(id, event.kv.value);
    } else {
      End(id);
    }
  }
}

void PlayedAgent::Begin(const model::AllocationId& id, const std::string& allocation) {
  if (states_.contains(id)) return;
  states_[id].slot = model::ReadAllocation(allocation, {options_.name, id}).value().slot;
  const double share = static_cast<double>(std::hash<std::string>()(id.str()) % 1000) / 1000;
  loop_.After(options_.start_time * (0.5 + share), [this, id] {
    const auto found = states_.find(id);
    if (found == states_.end()) return;
    model::TaskStatus& state = found->second;
    state.phase = model::Phase::kRunning;
    state.running = true;
    state.health = model::Health::kReady;
    state.address = "10.210.1.2";
    state.container = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    state.since = absl::ToUnixMillis(absl::Now());
    ++ready_;
    Say(id);
  });
}

void PlayedAgent::End(const model::AllocationId& id) {
  const auto found = states_.find(id);
  if (found == states_.end()) return;
  if (found->second.ready()) --ready_;
  states_.erase(found);
  publisher_.Set(model::TaskStatusKey({options_.name, id}), std::nullopt);
}

void PlayedAgent::Say(const model::AllocationId& id) {
  publisher_.Set(model::TaskStatusKey({options_.name, id}), model::ToJson(states_.at(id)));
}

}  // namespace keelson::bench
