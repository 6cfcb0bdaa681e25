// What admins do with webhooks.
#pragma once

#include <string>

#include "cluster/control/context.h"

namespace keelson::control {

// Adds the webhook, or replaces its URL. No error quotes the URL.
Future<Done> SetWebhook(const Context& context, std::string name, std::string url);
// Drops the alerts that wait for it, too.
Future<Done> RemoveWebhook(const Context& context, std::string name);
// Has the scheduler leader deliver a message, and waits for the receiver's response.
Future<Done> TestWebhook(const Context& context, std::string name);

}  // namespace keelson::control
