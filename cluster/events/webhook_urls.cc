#include "cluster/events/webhook_urls.h"

#include <utility>

#include "cluster/model/codec.h"

namespace keelson::events {

void Describe(model::Fields<Receiver>& field) {
  field("webhook", &Receiver::webhook, model::kRequired);
  field("url", &Receiver::url, model::kRequired);
}

WebhookUrls::WebhookUrls(const agent::Host::Parts& parts, Options options)
    : parts_(parts), options_(std::move(options)) {}

void WebhookUrls::Start() {
  receivers_ =
      model::DecodeText<Receivers>(parts_.disk.Read(path()).value_or("")).value_or(Receivers());
  scope_.Spawn(Follow());
}

// Unlike the view, these calls need only one member, so they work after a reboot without a quorum.
agent::Background WebhookUrls::Follow() {
  const client::EventLoop loop(parts_.client);
  while (true) {
    KEELSON_AWAIT(loop.Sleep(absl::Seconds(5)));
    if (!options_.is_wanted()) {
      Keep({});
      continue;
    }
    KEELSON_AWAIT_RESULT(
        stored, parts_.client.kv().GetAsync(client::KeyRange::Prefix(cluster_keys::kWebhooks),
                                            {.serializable = true}));
    if (!stored.ok()) continue;
    Receivers current;
    for (const client::KeyValue& pair : stored->kvs) {
      const auto webhook = model::DecodeText<model::Webhook>(pair.value);
      if (!webhook.ok() || webhook->type == model::Webhook::Type::kHeartbeat) continue;
      if (!options_.is_manager && !webhook->is_for_hosts) continue;
      const std::string name = pair.key.substr(sizeof cluster_keys::kWebhooks - 1);
      if (const auto known = receivers_.find(name); known != receivers_.end()) {
        current.insert(*known);
        if (known->second.webhook == *webhook) continue;
      }
      KEELSON_AWAIT_RESULT(url, options_.open(*webhook));
      if (url.ok()) current[name] = {*webhook, *url};
    }
    Keep(std::move(current));
  }
}

void WebhookUrls::Keep(Receivers receivers) {
  if (receivers == receivers_) return;
  receivers_ = std::move(receivers);
  // A write to memory does not block the loop.
  absl::Status saved = absl::FailedPreconditionError("--run-dir is not on a tmpfs");
  if (parts_.disk.IsInMemory(options_.run_directory).value_or(false))
    saved = parts_.disk.Write(path(), model::EncodeText(receivers_), {.mode = 0600});
  if (!saved.ok())
    options_.log.Warn("after a restart, this agent needs a member to send alerts", saved);
}

}  // namespace keelson::events
