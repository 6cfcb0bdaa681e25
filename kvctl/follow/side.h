// One of the two clusters: the source, or the target that follows it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/try.h"
#include "kvctl/follow/seams.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/follow.pb.h"

namespace keelson::kvctl::follow {

inline constexpr char kRangeMethod[] = "/etcdserverpb.KV/Range";
inline constexpr char kTxnMethod[] = "/etcdserverpb.KV/Txn";
inline constexpr char kWriteMethod[] = "/keelson.v1.Follow/Write";

// Whether the same request may succeed later, or at another member.
bool IsTransient(const absl::Status& status);

// Repeats `attempt` after transient errors, until the deadline or an interruption.
absl::Status Retry(World& world, absl::Duration deadline,
                   absl::FunctionRef<absl::Status()> attempt);

// A request for all keys. The revision 0 means the current one.
etcdserverpb::RangeRequest AllKeysAt(int64_t revision);

// Stays with one member until that one fails. Once the cluster is known, a response of another
// cluster is an error: a balancer may lead elsewhere after a switch. One thread at a time.
class Side {
 public:
  // `name` begins each error: "the source".
  Side(World& world, Link& link, std::string name, std::vector<std::string> endpoints,
       absl::Duration timeout)
      : world_(&world),
        link_(&link),
        name_(std::move(name)),
        endpoints_(std::move(endpoints)),
        timeout_(timeout) {}

  // A linearizable read. The first one identifies the cluster. Of etcd, the status has only the
  // cluster's id and the revision.
  absl::StatusOr<v1::FollowStatus> ReadStatus(bool with_users = false);
  // A linearizable read, after which the member that it names is current.
  absl::StatusOr<etcdserverpb::ResponseHeader> ReadHeader();
  // Identifies the cluster as the peer that `note` describes, without asking it.
  void Expect(const v1::FollowNote& note);
  // Whether the note has one of this cluster's endpoints.
  bool IsNamedIn(const v1::FollowNote& note) const;
  // Describes this cluster to the other one.
  v1::FollowNote AsPeer() const;

  // Tries the members in turn, for the time of the timeout. A large request, or a response of about
  // `response_bytes`, gets more time. REQUIRES: a repeat does no harm.
  template <typename Response>
  absl::StatusOr<Response> Call(const std::string& method,
                                const google::protobuf::MessageLite& request,
                                size_t response_bytes = 0) {
    const absl::Duration deadline = world_->Now() + timeout_;
    for (size_t tries = 1;; ++tries) {
      absl::StatusOr<Response> response = Start<Response>(method, request, response_bytes)();
      if (response.ok() || !TryNextMember(response.status(), tries, deadline)) return response;
    }
  }

  // Sends the request once.
  template <typename Response>
  Pending<Response> Start(const std::string& method, const google::protobuf::MessageLite& request,
                          size_t response_bytes = 0) {
    return [this, at = endpoint(),
            pending = Send(method, request, response_bytes)]() -> absl::StatusOr<Response> {
      const absl::StatusOr<std::string> bytes = pending();
      if (!bytes.ok()) return Blame(bytes.status(), at);
      Response response;
      if (!response.ParseFromString(*bytes)) return Blame(Unreadable(), at);
      if constexpr (requires { response.header(); })
        KEELSON_TRY(CheckCluster(response.header().cluster_id()));
      return response;
    };
  }

  // Opens a stream, and sends its first request.
  std::unique_ptr<Stream> Open(const std::string& method,
                               const google::protobuf::MessageLite& request, bool is_last);
  // Waits for the next message of a stream that has no reason to be silent.
  absl::Status Receive(Stream& stream, google::protobuf::MessageLite* message,
                       const Meanwhile& meanwhile);

  // Changes the mode of a Keelson cluster, unless `record` is outdated, and updates `record`.
  // Unless `revision` is 0, the store must be at that revision.
  absl::Status Pass(v1::FollowRecord* record, v1::FollowMode mode, const v1::FollowNote& note,
                    int64_t revision = 0);

  // Adds the cluster and the member to an error.
  absl::Status Blame(const absl::Status& status) const { return Blame(status, endpoint()); }
  absl::Status CheckCluster(uint64_t id) const;
  static absl::Status Unreadable() { return absl::InternalError("a response cannot be decoded"); }
  void NextMember() { current_ = (current_ + 1) % endpoints_.size(); }

  World& world() const { return *world_; }
  Link& link() const { return *link_; }
  const std::vector<std::string>& endpoints() const { return endpoints_; }
  const std::string& endpoint() const { return endpoints_[current_]; }
  absl::Duration timeout() const { return timeout_; }
  // These two are known after the first ReadStatus, or after Expect.
  uint64_t id() const { return id_; }
  bool is_etcd() const { return is_etcd_; }

 private:
  Pending<std::string> Send(const std::string& method, const google::protobuf::MessageLite& request,
                            size_t response_bytes);
  bool TryNextMember(const absl::Status& error, size_t tries, absl::Duration deadline);
  absl::Status Blame(const absl::Status& status, const std::string& endpoint) const;
  absl::StatusOr<v1::FollowStatus> ReadEtcdStatus();

  World* world_;
  Link* link_;
  std::string name_;
  std::vector<std::string> endpoints_;
  absl::Duration timeout_;
  size_t current_ = 0;
  uint64_t id_ = 0;
  bool is_etcd_ = false;
};

}  // namespace keelson::kvctl::follow
