// Sends the alerts that the scheduler leader cannot store: no quorum, a full store, and no
// scheduler. README.md explains which hosts send them.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/agent/saved_file.h"
#include "cluster/events/store_probe.h"
#include "cluster/events/webhook_urls.h"

namespace keelson::events {

// The agent's outages.json. It has no secret.
struct OutageState {
  bool is_witness = false;
  std::vector<model::StoredEvent> events = {};          // Their times grow strictly.
  std::map<std::string, model::StoredEvent> open = {};  // By the kind of alert.
  std::map<std::string, model::Millis> delivered = {};  // By webhook: the time of its last event.
};

// Loop thread only.
class OutageReporter {
 public:
  struct Options {
    std::string name = {};  // Of the host.
    std::string data_directory = {};
    std::string run_directory = {};
    bool is_manager = false;
    std::function<int64_t()> now = {};
    agent::AgentLog log = {};
    OpenUrl open = {};
    // As Post, but it needs no member.
    std::function<client::Future<client::Done>(const Receiver& receiver, const std::string& body)>
        send = {};
    ReadMemberPage read_page = {};  // Optional.
  };

  // `host` outlives it.
  OutageReporter(const agent::Host::Parts& parts, agent::Host& host, Options options);

  void Start();

 private:
  bool is_sender() const { return options_.is_manager || state_.is_witness; }
  bool MayBecomeWitness() const;
  void OnProbe(const StoreProbe& probe);
  void OnOutage(const status::Problem& problem, const StoreProbe& probe);
  void OnHealthy(const StoreProbe& probe);
  void Record(model::StoredEvent event);
  void Publish();
  void StartDeliveries();
  agent::Background Deliver(std::string webhook, model::StoredEvent event);

  const client::Client& client_;
  const client::EventLoop loop_;
  agent::Host& host_;
  const Options options_;
  OutageState state_;
  agent::SavedFile file_;
  WebhookUrls urls_;
  std::optional<status::Kind> outage_;  // Absent while the cluster works.
  client::EventLoop::Instant since_;    // Of the last change of `outage_`.
  std::set<std::string> busy_;          // The webhooks with a delivery in progress.
  agent::Scope scope_;
};

}  // namespace keelson::events
