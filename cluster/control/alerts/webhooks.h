// What admins do with webhooks.
#pragma once

#include <optional>
#include <string>

#include "cluster/control/context.h"
#include "cluster/model/event_records.h"

namespace keelson::control {

// Recognizes the URLs of the public services.
model::Webhook::Type WebhookTypeOf(const std::string& url);

struct WebhookOptions {
  // Without it, the URL decides, but a heartbeat and a user's own server keep their type.
  std::optional<model::Webhook::Type> type = {};
  bool is_finalized = true;  // The cluster cannot return to a release without types.
};

// Adds the webhook, or replaces its URL, and yields its type. No error quotes the URL.
Future<model::Webhook::Type> SetWebhook(const Context& context, std::string name, std::string url,
                                        WebhookOptions options = {});
// Drops the alerts that wait for it, too.
Future<Done> RemoveWebhook(const Context& context, std::string name);
// Has the scheduler leader deliver a message, and waits for the receiver's response.
Future<Done> TestWebhook(const Context& context, std::string name);

}  // namespace keelson::control
