// How this member recognises users, and the record of what they do, as the flags say.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "server/access/caller_desk.h"
#include "server/audit/audit.h"
#include "server/kvd/flags.h"
#include "server/log/log_output.h"

namespace keelson::server {

class Node;

// Reads the keys of signed tokens. The error names the flag.
absl::StatusOr<CallerDesk::Options> CallerOptionsOf(const KvdFlags& flags);

// --audit-log. Outlives the methods that it records.
class AuditLog {
 public:
  // Null where none is wanted. The error names the flag and the file.
  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(const KvdFlags& flags, Loop& loop,
                                                        Node& node);
  void Extend(Methods& methods) { audit_->Extend(methods); }
  AuditHook hook() {
    return [this](const AuditedCall& call) { audit_->Record(call); };
  }
  // Lines that could not be written in time, since the start.
  uint64_t dropped() const { return output_->dropped(); }

 private:
  std::unique_ptr<LogOutput> output_;
  std::unique_ptr<Audit> audit_;
};

}  // namespace keelson::server
