// What the end of one attempt means: did the request happen, and may it be sent again?
// One table, so that every call is judged by the same rules.
#pragma once

#include "client/keelson/internal/transport.h"
#include "client/keelson/outcome.h"

namespace keelson::client::internal {

// Whether a request can change the store.
enum class Effect { kReads, kWrites };

// What is known of the member that answered.
enum class Server { kUnknown, kKeelson };

// The outcome of an attempt that ended with a failure.
//
//   a read                                   -> failed   (it has no effect)
//   a write that was not sent, or held back  -> failed
//   a write answered with a refusal          -> failed   (the member decided before proposing)
//   a write answered with Unavailable,
//     DeadlineExceeded, Canceled, Unknown... -> unknown  (it may be in some member's log)
//   a write without an answer                -> unknown
//   a write answered with a late refusal     -> failed if the member is Keelson's, else unknown
Outcome Judge(Effect effect, const CallEnd& end, Server server);

// Whether the member's disk or the store's quota is full.
bool IsOutOfSpace(const CallEnd& end);

// Whether `end` is a refusal that etcd also answers with after it has applied the write. Keelson
// decides before it applies.
bool IsLateRefusal(const CallEnd& end);

// Whether the same request may be sent again, to this or another member: only where that cannot
// repeat an effect, and only for failures that another member or another moment can cure.
bool MayRetry(Effect effect, const CallEnd& end);

// Whether no other member and no later moment would do better: what goes on by itself (a watch, a
// keep-alive, a login) ends with such a failure.
bool IsFinal(const absl::Status& status);

// Whether the cluster follows another one, or is fenced. The client may know the primary, too.
bool IsNotPrimary(const absl::Status& status);

// Whether a member refused a read because what it has is too old (ReadOptions::max_age).
bool IsTooOld(const absl::Status& status);

// Whether the failure speaks against the member that was asked (so the next call avoids it), not
// against the request.
bool BlamesEndpoint(const CallEnd& end);

// Returns the status of a failed attempt, with the code that the rules here expect.
absl::Status StatusOfAttempt(absl::StatusCode code, absl::string_view text);

}  // namespace keelson::client::internal
