// What the service manager (systemd, Type=notify) is told of this process.
#pragma once

namespace keelson::server {

// The member has begun, and waits until a quorum of the members is there.
void TellWaiting();

// The member serves. Does nothing where no service manager waits for it.
void TellReady();

// Sets the status line of a member that serves.
void TellServing(bool has_leader);

// The member is leaving.
void TellStopping();

}  // namespace keelson::server
