#include "kvctl/follow/side.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl::follow {

bool IsTransient(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kInternal:
    case absl::StatusCode::kUnknown:
      return true;
    default:
      break;
  }
  for (const char* text : {"too many requests", "not supported for learner", "invalid auth token",
                           "revision of auth store is old", "corrupt cluster"}) {
    if (absl::StrContains(status.message(), text)) return true;
  }
  return false;
}

absl::Status Retry(World& world, absl::Duration deadline,
                   absl::FunctionRef<absl::Status()> attempt) {
  while (true) {
    absl::Status status = attempt();
    if (!IsTransient(status) || world.IsStopped() || world.Now() >= deadline) return status;
    world.Wait(absl::Milliseconds(20));
  }
}

etcdserverpb::RangeRequest AllKeysAt(int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  request.set_revision(revision);
  return request;
}

absl::StatusOr<v1::FollowStatus> Side::ReadStatus(bool with_users) {
  if (is_etcd_) return ReadEtcdStatus();
  v1::FollowStatusRequest request;
  request.set_with_users(with_users);
  absl::StatusOr<v1::FollowStatus> status =
      Call<v1::FollowStatus>("/keelson.v1.Follow/Status", request);
  const bool is_etcd = absl::IsUnimplemented(status.status());
  if (is_etcd) status = ReadEtcdStatus();
  if (!status.ok()) return status;
  KEELSON_TRY(CheckCluster(status->cluster_id()));
  id_ = status->cluster_id();
  is_etcd_ = is_etcd;
  return status;
}

absl::StatusOr<etcdserverpb::ResponseHeader> Side::ReadHeader() {
  etcdserverpb::RangeRequest request;
  request.set_key("follow");
  request.set_count_only(true);
  KEELSON_TRY_VALUE(response, Call<etcdserverpb::RangeResponse>(kRangeMethod, request));
  return response.header();
}

absl::StatusOr<v1::FollowStatus> Side::ReadEtcdStatus() {
  KEELSON_TRY_VALUE(header, ReadHeader());
  v1::FollowStatus status;
  status.set_cluster_id(header.cluster_id());
  status.set_revision(header.revision());
  return status;
}

void Side::Expect(const v1::FollowNote& note) {
  id_ = note.peer_id();
  is_etcd_ = note.peer_is_etcd();
}

bool Side::IsNamedIn(const v1::FollowNote& note) const {
  return std::ranges::find_first_of(endpoints_, note.peer_endpoints()) != endpoints_.end();
}

v1::FollowNote Side::AsPeer() const {
  v1::FollowNote note;
  note.set_peer_id(id_);
  note.set_peer_is_etcd(is_etcd_);
  note.mutable_peer_endpoints()->Add(endpoints_.begin(), endpoints_.end());
  return note;
}

// A large message gets the time that a link of 256 kbit/s needs.
Pending<std::string> Side::Send(const std::string& method,
                                const google::protobuf::MessageLite& request,
                                size_t response_bytes) {
  std::string bytes = request.SerializeAsString();
  const absl::Duration timeout =
      timeout_ + absl::Milliseconds((bytes.size() + response_bytes) / 32);
  return link_->Start(endpoint(), method, std::move(bytes), timeout);
}

bool Side::TryNextMember(const absl::Status& error, size_t tries, absl::Duration deadline) {
  if (!IsTransient(error)) return false;
  NextMember();
  if (tries < endpoints_.size()) return true;
  if (world_->Now() >= deadline) return false;
  world_->Wait(absl::Milliseconds(25));
  return true;
}

std::unique_ptr<Stream> Side::Open(const std::string& method,
                                   const google::protobuf::MessageLite& request, bool is_last) {
  std::unique_ptr<Stream> stream = link_->Open(endpoint(), method);
  stream->Send(request.SerializeAsString(), is_last);
  return stream;
}

absl::Status Side::Receive(Stream& stream, google::protobuf::MessageLite* message,
                           const Meanwhile& meanwhile) {
  // A member may read its whole store before the first message of a snapshot.
  const absl::Duration deadline = world_->Now() + absl::Minutes(10);
  while (world_->Now() < deadline) {
    KEELSON_TRY(CheckNotStopped(*world_));
    KEELSON_TRY(meanwhile());
    const auto bytes = stream.Next(absl::Milliseconds(20));
    if (!bytes.ok()) return Blame(bytes.status());
    if (*bytes) return message->ParseFromString(**bytes) ? absl::OkStatus() : Blame(Unreadable());
  }
  return Blame(absl::DeadlineExceededError("a stream has been silent for 10 minutes"));
}

absl::Status Side::Pass(v1::FollowRecord* record, v1::FollowMode mode, const v1::FollowNote& note,
                        int64_t revision) {
  v1::FollowEntry entry;
  entry.set_epoch(record->epoch());
  entry.mutable_transition()->set_mode(mode);
  *entry.mutable_transition()->mutable_note() = note;
  entry.mutable_transition()->set_revision(revision);
  absl::Status written = Call<v1::FollowResult>(kWriteMethod, entry).status();
  if (absl::IsAborted(written)) {  // An earlier try may have succeeded.
    KEELSON_TRY_VALUE(now, ReadStatus());
    if (now.record().epoch() != entry.epoch() + 1 || now.record().mode() != mode ||
        now.record().note().SerializeAsString() != entry.transition().note().SerializeAsString()) {
      return written;
    }
  } else if (!written.ok()) {
    return written;
  }
  record->set_epoch(entry.epoch() + 1);
  record->set_mode(mode);
  *record->mutable_note() = entry.transition().note();
  return absl::OkStatus();
}

absl::Status Side::Blame(const absl::Status& status, const std::string& endpoint) const {
  return absl::Status(status.code(), absl::StrCat(name_, " (", endpoint, "): ", status.message()));
}

absl::Status Side::CheckCluster(uint64_t id) const {
  // etcd leaves the header of some responses empty.
  if (id_ == 0 || id == 0 || id == id_) return absl::OkStatus();
  return Blame(absl::NotFoundError(absl::StrCat("the endpoint belongs to the cluster ",
                                                absl::Hex(id), ", not to ", absl::Hex(id_))));
}

}  // namespace keelson::kvctl::follow
