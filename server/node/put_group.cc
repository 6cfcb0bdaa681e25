#include "server/node/put_group.h"

#include <utility>

#include "base/check.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/plain_puts.h"
#include "server/node/mutants.h"
#include "server/watch/wire.h"

namespace keelson::server {

// A group is always applied on the loop. The permission for a lease depends on all its keys, which
// can take too long for that.
bool PutGroup::Admits(const Caller& caller, std::string_view request) const {
  if (request.size() > max_bytes_ / 4) return false;
  const std::optional<PlainPut> put = ReadPlainPut(request);
  return put && (put->lease == 0 || !caller.IsSomebody());
}

bool PutGroup::HasRoomFor(const Caller& caller, std::string_view request) const {
  return size() < max_puts_ && fields_.size() + request.size() <= max_bytes_ && caller == caller_;
}

void PutGroup::Add(const Caller& caller, std::string_view request, Proposals::Done done) {
  if (dones_.empty()) caller_ = caller;
  wire::AppendBytes(v1::LogEntry::kPutsFieldNumber, request, &fields_);
  dones_.reserve(max_puts_);
  dones_.push_back(std::move(done));
}

Proposals::Done PutGroup::TakeDone() {
  fields_.clear();
  if (size() == 1) {
    Proposals::Done done = std::move(dones_.back());
    dones_.clear();
    return done;
  }
  return [dones = std::exchange(dones_, {})](ApplyResult result) {
    if (!result.status.ok()) {
      result.parts.resize(dones.size());
      for (ApplyResult& part : result.parts) part.status = result.status;
    }
    KEELSON_CHECK(result.parts.size() == dones.size(), "each put of an entry has a result");
    if (kMutantGroupAnswersSwapped) std::swap(result.parts.front(), result.parts.back());
    for (size_t i = 0; i < dones.size(); ++i) dones[i](std::move(result.parts[i]));
  };
}

}  // namespace keelson::server
