// Calls as their handlers see them while they are recorded (audit.h).
#pragma once

#include <memory>
#include <string_view>

#include "server/call/call.h"

namespace keelson::server {

class Audit;
struct AuditRow;

// The call around `call`: it passes everything on, and has its end recorded. Of a watch stream each
// watch is recorded, too, and its end if its caller lost the right to it.
std::shared_ptr<Call> Recorded(Audit& audit, const AuditRow& row, std::shared_ptr<Call> call,
                               std::string_view request);

}  // namespace keelson::server
