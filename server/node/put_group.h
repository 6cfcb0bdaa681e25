// Gathers plain puts of one caller, which then share an entry of the log. Loop thread only.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "server/access/caller.h"
#include "server/node/proposals.h"

namespace keelson::server {

class PutGroup {
 public:
  PutGroup(size_t max_puts, size_t max_bytes) : max_puts_(max_puts), max_bytes_(max_bytes) {}

  // Whether the PutRequest may be in a group at all.
  bool Admits(const Caller& caller, std::string_view request) const;
  bool HasRoomFor(const Caller& caller, std::string_view request) const;
  void Add(const Caller& caller, std::string_view request, Proposals::Done done);

  size_t size() const { return dones_.size(); }
  const Caller& caller() const { return caller_; }
  // The serialized fields `puts` of a LogEntry.
  std::string_view fields() const { return fields_; }
  // Empties the group. The function gives each put its part of the entry's result.
  Proposals::Done TakeDone();

 private:
  const size_t max_puts_;
  const size_t max_bytes_;
  Caller caller_;
  std::string fields_;
  std::vector<Proposals::Done> dones_;
};

}  // namespace keelson::server
