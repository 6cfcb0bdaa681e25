// Makes those wait who keep giving wrong passwords.
//
// Wrong passwords are counted for each user at each address, and for each address. So a flood from
// one address does not hold up the same user elsewhere. Each further wrong password doubles the
// time between two attempts, up to a limit. Counts are forgotten after some quiet minutes; that of
// a user also after the right password.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "server/seams/seams.h"

namespace keelson::server {

// Where the attempts of a peer ("10.0.0.7:4711", "[2001:db8::1]:4711") count: its host, of IPv6 the
// first 64 bits, since whoever has one such address has them all.
std::string AddressOf(std::string_view peer);

// Loop thread only.
class Backoff {
 public:
  // An attempt that would have to wait longer is refused.
  static constexpr Duration kLongestWait = std::chrono::seconds(5);
  static constexpr Duration kQuiet = std::chrono::minutes(5);
  static constexpr size_t kMostCounts = 10000;

  // Returns how long an attempt has to wait before its password may be checked, and reserves that
  // moment. None: refuse it.
  std::optional<Duration> Reserve(std::string_view user, std::string_view address, Instant now);

  void Failed(std::string_view user, std::string_view address, Instant now);
  void Succeeded(std::string_view user, std::string_view address);

  size_t counts() const { return recent_.size() + older_.size(); }

 private:
  struct Count {
    int wrong = 0;
    Instant free;  // the next attempt may be checked then
  };
  using Counts = std::unordered_map<std::string, Count>;

  // Null if nothing was wrong lately. Other calls leave the count in its place.
  Count* Find(const std::string& key);
  void Forget(Instant now);

  // What is not touched for one to two times kQuiet goes with `older_`.
  Counts recent_;
  Counts older_;
  Instant began_;  // of `recent_`
};

}  // namespace keelson::server
