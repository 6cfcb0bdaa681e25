#include "server/kvd/contact_log.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/kvd/log_caller.h"

namespace keelson::server {
namespace {

int64_t Seconds(Duration duration) {
  return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

std::string ReasonOf(const Contact& contact) {
  return contact.trouble.empty() ? "no connection yet" : contact.trouble;
}

// "m2 http://10.0.0.2:2380: Connection refused".
std::string Describe(const Contact& contact) {
  return absl::StrCat(contact.name, contact.url.empty() ? "" : " ", contact.url, ": ",
                      ReasonOf(contact));
}

}  // namespace

void ContactLog::Look(const Contacts& contacts, Instant now) {
  std::erase_if(told_, [&](const auto& told) { return !contacts.others.contains(told.first); });
  for (const auto& [id, contact] : contacts.others) {
    Told& told = told_.try_emplace(id, Told{.since = now}).first->second;
    LookAt(contact, told, now);
    if (contacts.has_leader) SayNeverReached(contact, told, now);
  }
  if (contacts.has_leader) {
    leaderless_since_ = {INT64_MAX};
    return;
  }
  if (leaderless_since_.nanos == INT64_MAX) {
    leaderless_since_ = now;
    say_next_ = now + kPatience;
  }
  if (now < say_next_) return;
  say_next_ = now + kRepeat;
  SayNoLeader(contacts, now - leaderless_since_);
}

void ContactLog::LookAt(const Contact& contact, Told& told, Instant now) {
  if (contact.connected == told.connected) return;
  if (!contact.connected) {
    // A connection that comes and goes would fill the log.
    if (now < told.quiet_until) return;
    told.since = now;
    told.reason = ReasonOf(contact);
    logger_->Warn(kKvdCaller, "lost a member",
                  {{"member", contact.name}, {"address", contact.url}, {"reason", told.reason}});
  } else if (std::exchange(told.ever, true)) {
    told.quiet_until = now + kRepeat;
    logger_->Info(kKvdCaller, "regained a member",
                  {{"member", contact.name},
                   {"address", contact.url},
                   {"lost-for-seconds", Seconds(now - told.since)},
                   {"reason", told.reason}});
  } else {
    logger_->Info(kKvdCaller, "connected to a member",
                  {{"member", contact.name}, {"address", contact.url}});
  }
  told.connected = contact.connected;
}

void ContactLog::SayNeverReached(const Contact& contact, Told& told, Instant now) {
  if (told.ever || told.missed || now - told.since < kPatience) return;
  told.missed = true;
  logger_->Warn(
      kKvdCaller, "can't reach a member",
      {{"member", contact.name}, {"address", contact.url}, {"reason", ReasonOf(contact)}});
}

void ContactLog::SayNoLeader(const Contacts& contacts, Duration for_long) const {
  std::vector<std::string> missing;
  std::vector<std::string> reached;
  size_t voters = contacts.votes ? 1 : 0;
  size_t connected = voters;
  for (const auto& [id, contact] : contacts.others) {
    if (!contact.votes) continue;
    ++voters;
    if (contact.connected) ++connected;
    if (contact.connected) reached.push_back(contact.name);
    if (!contact.connected) missing.push_back(Describe(contact));
  }
  if (voters == 0) missing.emplace_back("the leader has not sent the list of members yet");
  if (connected < voters / 2 + 1) {
    logger_->Warn(kKvdCaller, absl::StrCat("no quorum: ", absl::StrJoin(missing, ", ")),
                  {{"voters", uint64_t{voters}},
                   {"connected", uint64_t{connected}},
                   {"seconds", Seconds(for_long)}});
    return;
  }
  logger_->Warn(kKvdCaller, "no leader, though a quorum is connected",
                {{"connected", absl::StrJoin(reached, ", ")},
                 {"missing", absl::StrJoin(missing, ", ")},
                 {"seconds", Seconds(for_long)}});
}

}  // namespace keelson::server
