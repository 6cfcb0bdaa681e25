// Keeps the URLs of the webhooks for the time when no member can open them. A file in memory
// carries them over a restart of the agent.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/model/event_records.h"

namespace keelson::events {

struct Receiver {
  model::Webhook webhook = {};
  std::string url = {};  // A secret.
  friend bool operator==(const Receiver&, const Receiver&) = default;
};
using Receivers = std::map<std::string, Receiver>;  // By the webhook's name.

using OpenUrl = std::function<client::Future<std::string>(const model::Webhook& webhook)>;

// Loop thread only.
class WebhookUrls {
 public:
  struct Options {
    std::string run_directory = {};
    bool is_manager = false;
    OpenUrl open = {};
    std::function<bool()> is_wanted = {};  // Otherwise the host forgets the URLs.
    agent::AgentLog log = {};
  };

  WebhookUrls(const agent::Host::Parts& parts, Options options);

  void Start();
  const Receivers& receivers() const { return receivers_; }

 private:
  agent::Background Follow();
  void Keep(Receivers receivers);
  std::string path() const { return options_.run_directory + "/webhooks.json"; }

  const agent::Host::Parts parts_;
  const Options options_;
  Receivers receivers_;
  agent::Scope scope_;
};

}  // namespace keelson::events
