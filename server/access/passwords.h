// Hashes passwords, and checks them, beside the loop.
//
// Hashes are bcrypt's ("$2a$"), as etcd's. One takes some 50 ms of a core at the default cost, so
// there is one lane for them, its queue has an end, and whoever gives wrong passwords has to wait
// (server/access/backoff.h).
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/seams/beside.h"
#include "server/seams/seams.h"

namespace keelson::server {

class Backoff;

// Loop thread only. Each `done` comes once, in a later turn, or never if this is destroyed before.
// Passwords are wiped from memory once they are used; the caller wipes its own copy (base/wipe.h).
class Passwords {
 public:
  static constexpr int kLeastCost = 4;
  static constexpr int kMostCost = 31;
  static constexpr int kDefaultCost = 10;

  // `loop` and `runner` outlive it. `cost` is that of new hashes, the logarithm of their rounds.
  // Salts come from `random`.
  Passwords(Loop& loop, Runner& runner, const Random& random, int cost);
  ~Passwords();
  Passwords(const Passwords&) = delete;
  Passwords& operator=(const Passwords&) = delete;

  // Makes the hash of a new password. It may be empty. An error for one of more than 72 bytes, with
  // etcd's text, and for one with a zero byte.
  void Hash(std::string password, std::function<void(absl::StatusOr<std::string>)> done);

  // Checks what `user` has given at `peer` ("10.0.0.7:4711") against `hash`. Without a hash, for a
  // user that does not exist, it takes as long, and fails. As in etcd, only the first 72 bytes
  // count. errors::AuthFailed for a wrong password; "too many requests" if too many wait, or if
  // this user or address has given too many wrong ones.
  void Check(std::string user, const std::string& peer, std::string password, std::string hash,
             std::function<void(absl::Status)> done);

 private:
  struct Job {
    std::function<void()> work;  // beside the loop
    std::function<void()> done;
  };
  struct Attempt;

  void Compare(const std::shared_ptr<Attempt>& attempt);
  // Addresses take turns. False: too many jobs wait.
  bool Enqueue(const std::string& address, Job job);
  void StartNext();
  // Calls `task` in a later turn, unless this is destroyed before.
  void Later(std::function<void()> task);

  Loop& loop_;
  Runner& runner_;
  const Random random_;
  const int cost_;
  const std::string nobody_;  // the salt for users that don't exist
  const std::unique_ptr<Backoff> backoff_;
  std::map<std::string, std::deque<Job>> jobs_;  // by address; none is empty
  std::deque<std::string> turns_;                // the addresses with jobs
  size_t waiting_ = 0;                           // jobs in all, and attempts that have to wait
  bool busy_ = false;
  Lifetime lifetime_;
};

}  // namespace keelson::server
