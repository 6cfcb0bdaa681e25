// Delivers the waiting alerts while this agent is the scheduler leader: in order, at least once.
// Sends the heartbeats, too.
#pragma once

#include <functional>
#include <string>

#include "cluster/agent/leader/duty.h"
#include "cluster/model/event_records.h"

namespace keelson::events {

// Sends a WebhookBody. InvalidArgument means that the receiver refuses it, so it is not repeated.
using Post = std::function<client::Future<client::Done>(const model::Webhook& webhook,
                                                        const std::string& body)>;

agent::Background RunWebhooks(const agent::LeaderContext& context, Post post);

}  // namespace keelson::events
