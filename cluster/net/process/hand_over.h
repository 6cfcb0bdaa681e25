// How one network process takes over from another: it asks for the open sockets on the control
// socket, and gets them as SCM_RIGHTS.
//
// ```
//   new                                           old
//    | --- kTakeOver ----------------------------> |
//    | <-- {"sockets": [NAME, ...]} and the files - |   both answer from here on
//    | --- kTaken -------------------------------> |   closes its sockets, lets connections end
// ```
// If the new one is gone before kTaken, the old one goes on as if nothing had been.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/owned_fd.h"
#include "cluster/net/ports/port_problem.h"
#include "cluster/net/process/socket_stock.h"

namespace keelson::net {

inline constexpr std::string_view kTakeOver = R"({"take_over":true})";
inline constexpr std::string_view kTaken = R"({"taken":true})";
// Asks which process serves. The answer says its build.
inline constexpr std::string_view kWho = R"({"who":true})";
// Ends the process.
inline constexpr std::string_view kEnd = R"({"end":true})";

// The name under which the control socket itself is handed over.
inline constexpr char kControlSocket[] = "control";

// Connects to the process that serves at `path`. NotFound if there is none.
absl::StatusOr<OwnedFd> CallRunning(const std::string& path);

absl::Status SendLine(int connection, std::string_view line);

// Gives a connected process our sockets. They stay ours, too.
absl::Status GiveSockets(int connection, const std::vector<NamedSocket>& sockets);

// Asks for them and puts them into `stock`. Blocks for some seconds at most.
absl::Status TakeSockets(int connection, SocketStock& stock);

// Sends a line and returns the one that comes back. Blocks for some seconds at most.
absl::StatusOr<std::string> AskLine(int connection, std::string_view line);

// Blocks until the other side has closed the connection; for `seconds` at most, or 0: forever.
absl::Status AwaitEnd(int connection, int seconds);

}  // namespace keelson::net
