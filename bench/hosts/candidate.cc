#include "bench/hosts/candidate.h"

#include <cstdio>
#include <future>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "bench/hosts/connection.h"

namespace keelson::bench {

Candidate::Candidate(const std::vector<std::string>& endpoints, size_t number)
    : name_(absl::StrCat("manager", number)),
      client_(Connect(endpoints, number, loop_)),
      publisher_(*client_),
      cache_(*client_, name_, [this] { leader_.Reconcile(); }),
      leader_(
          *client_, cache_,
          {.host = name_,
           .now = [] { return absl::ToUnixMillis(absl::Now()); },
           .log = agent::AgentLog([this](auto, std::string_view message, const JsonObject& fields) {
             // One line for each decision would bury the results.
             if (message == "changing allocations") return;
             std::fprintf(stderr, "%s: %s %s\n", name_.c_str(), std::string(message).c_str(),
                          fields.Done().c_str());
           })}),
      heartbeat_(*client_, publisher_, name_, [this](agent::Heartbeat::Liveness liveness) {
        leader_.SetEligible(liveness == agent::Heartbeat::Liveness::kAlive);
      }) {
  loop_->Post([this] {
    cache_.Start();
    heartbeat_.Start();
  });
}

std::string Candidate::Figures() {
  std::promise<std::string> figures;
  loop_->Post([this, &figures] {
    figures.set_value(JsonObject()
                          .Int("complete", cache_.is_complete() ? 1 : 0)
                          .Int("leads", leader_.is_leader() ? 1 : 0)
                          .Int("hosts", static_cast<int64_t>(cache_.view().hosts().size()))
                          .Int("containers", static_cast<int64_t>(cache_.view().tasks().size()))
                          .Done());
  });
  return figures.get_future().get();
}

}  // namespace keelson::bench
