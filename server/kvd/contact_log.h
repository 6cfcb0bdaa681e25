// Decides what the log says of the other members: who was lost, who came back, and every few
// seconds why there is no quorum. Pure: it hears what there is and what time it is.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/logger.h"
#include "server/seams/seams.h"

namespace keelson::server {

// What this member knows of another one.
struct Contact {
  std::string name = {};
  std::string url = {};  // dialled last
  bool votes = true;
  bool connected = false;    // both ways
  std::string trouble = {};  // not connected: why, as far as it is known
};

struct Contacts {
  bool has_leader = false;
  bool votes = true;                   // this member
  std::map<uint64_t, Contact> others;  // by id
};

// Loop thread only.
class ContactLog {
 public:
  // How long there is no leader before that is worth a line: an election takes less.
  static constexpr Duration kPatience = std::chrono::seconds(3);
  // From one such line to the next; and after a member came back until its next loss is told.
  static constexpr Duration kRepeat = std::chrono::seconds(5);

  // `logger` outlives it.
  explicit ContactLog(const Logger* logger) : logger_(logger) {}

  // Compares `contacts` with those of the last call. To be called once or twice a second.
  void Look(const Contacts& contacts, Instant now);

 private:
  struct Told {
    bool connected = false;
    bool ever = false;         // connected
    bool missed = false;       // told as one that was never reached
    Instant since;             // of the last loss that was told, or else since it is known
    Instant quiet_until = {};  // a loss is not told before
    std::string reason = {};   // of that loss
  };

  void LookAt(const Contact& contact, Told& told, Instant now);
  // Where there is no leader, SayNoLeader tells of such a member.
  void SayNeverReached(const Contact& contact, Told& told, Instant now);
  void SayNoLeader(const Contacts& contacts, Duration for_long) const;

  const Logger* logger_;
  std::map<uint64_t, Told> told_;
  Instant leaderless_since_{INT64_MAX};  // INT64_MAX: there is a leader
  Instant say_next_;                     // of no leader
};

}  // namespace keelson::server
