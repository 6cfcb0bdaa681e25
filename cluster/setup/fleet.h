// The machines that one command works on.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "cluster/setup/destination.h"
#include "cluster/setup/facts.h"
#include "cluster/setup/ssh.h"

namespace keelson::setup {

// Receives lines of progress and warnings, from any thread.
using Progress = std::function<void(const std::string& line)>;

struct Machine {
  Destination destination = {};
  Enrolment place = {};  // From the store's record, or chosen by AssignPlaces.
  bool named = false;    // The command line names it.
  bool leaving = false;
  bool behind_nat = false;  // No other machine can connect to it, so it never becomes a member.
  std::unique_ptr<Ssh> ssh = {};  // Null if it cannot be reached.
  absl::Status error = {};        // The reason for that.
  Facts facts = {};
  std::optional<bool> reached_directly = {};  // By this computer, if the checks have probed that.

  const std::string& label() const { return place.name.empty() ? destination.ssh : place.name; }
  std::string client_url() const { return "https://" + place.address.Text() + ":2379"; }
  std::string peer_url() const { return "https://" + place.address.Text() + ":2380"; }

  // As those of Ssh. An error names the machine.
  absl::StatusOr<std::string> Call(const std::vector<std::string>& words,
                                   std::string_view input = {}) const;
  absl::Status Run(const std::vector<std::string>& words) const { return Call(words).status(); }
};

using Fleet = std::list<Machine>;

Fleet NamedMachines(const std::vector<Destination>& destinations);

// Logs in to the machines that have no connection, and reads their facts. A machine that the store
// knows counts as unreachable if another machine responds in its place.
void Connect(Fleet& fleet, const SshOptions& options, const Progress& progress);

// Runs `work` for several machines at a time, and returns all errors, one on each line.
absl::Status ForEach(Fleet& fleet, const std::function<absl::Status(Machine&)>& work);

// Repeats `check` until it succeeds, or returns its last error. A long wait is reported.
absl::Status WaitFor(absl::Duration timeout, const Progress& progress,
                     const std::function<absl::Status()>& check);

}  // namespace keelson::setup
