#include "server/zookeeper/handshake.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/try.h"
#include "server/apply/errors.h"
#include "server/znodes/jute.h"
#include "server/zookeeper/mutants.h"
#include "server/zookeeper/renewal.h"

namespace keelson::server::zookeeper {
namespace {

// The ids of read-only sessions begin with these 16 bits, and no other id does.
constexpr int64_t kReadOnlyTag = 0x7fff;
constexpr int kTagShift = 48;

std::string HashOfPassword(std::string_view password) {
  Sha256 hash;
  hash.Add(password);
  return hash.Finish();
}

Grant NewGrant(Context& context, const ConnectRequest& request) {
  const Random& random = context.node.random();
  Grant grant;
  grant.session = static_cast<int64_t>(random() >> 2 | uint64_t{1} << 56);
  PutLittle(random(), grant.password.data());
  PutLittle(random(), grant.password.data() + sizeof(uint64_t));
  grant.timeout =
      std::clamp(std::chrono::milliseconds(request.timeout_ms), context.options.min_session_timeout,
                 context.options.max_session_timeout);
  return grant;
}

absl::Status CheckNotAhead(Context& context, const ConnectRequest& request) {
  const int64_t revision = context.node.store().revision();
  if (request.seen_zxid <= revision) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the ZooKeeper client has seen zxid 0x", absl::Hex(request.seen_zxid),
                   ", but this member has only 0x", absl::Hex(revision),
                   "; restart the client if the cluster was restored or replaced"));
}

absl::StatusOr<std::optional<Grant>> GrantWithoutQuorum(Context& context,
                                                        const ConnectRequest& request) {
  if (request.accepts_read_only != true || request.session != 0) {
    return absl::UnavailableError(
        "without a quorum, only new read-only ZooKeeper sessions are accepted");
  }
  KEELSON_TRY(CheckNotAhead(context, request));
  Grant grant = NewGrant(context, request);
  grant.session |= kReadOnlyTag << kTagShift;
  grant.read_only = true;
  return grant;
}

absl::StatusOr<std::optional<Grant>> GrantOf(const ApplyResult& applied, Grant grant) {
  if (!applied.status.ok()) return applied.status;
  const auto& result = static_cast<const v1::ZooKeeperResult&>(*applied.response);
  if (result.outcome() == v1::ZooKeeperResult::PREFIX_IN_USE) {
    return absl::FailedPreconditionError(
        "ZooKeeper's tree needs the keys below /zookeeper/, but the store has other keys there; "
        "move or delete them (kvctl get /zookeeper/ --prefix --keys-only)");
  }
  if (result.outcome() != v1::ZooKeeperResult::APPLIED) return std::nullopt;
  grant.attachment = result.attachment();
  grant.timeout = std::chrono::milliseconds(result.timeout_ms());
  return grant;
}

// A resumption goes through the log, too. That brings a member that lags up to date, and makes
// every member refuse the writes of the session's earlier connections.
void ProposeSession(Context& context, const ConnectRequest& request, const Lifetime& owner,
                    HandshakeDone done) {
  Node& node = context.node;
  v1::ZooKeeperEntry entry;
  Grant grant{.session = request.session, .password = request.password};
  if (request.session == 0) {
    grant = NewGrant(context, request);
    grant.granted_after = node.loop().BootNanos();
    auto& open = *entry.mutable_open();
    open.mutable_session()->set_timeout_ms(static_cast<int32_t>(grant.timeout.count()));
    open.mutable_session()->set_password_hash(HashOfPassword(grant.password));
    open.set_lease_seconds(LeaseSecondsOf(grant.timeout, node.options().election_timeout));
  } else {
    entry.mutable_attach()->set_password_hash(HashOfPassword(request.password));
  }
  entry.set_session(grant.session);
  node.Write(WriteKind::kZooKeeper, entry.SerializeAsString(),
             owner.IfAlive([grant, done = std::move(done)](const ApplyResult& applied) {
               done(GrantOf(applied, grant));
             }));
  node.loop().Post([] {});  // this turn's proposals may have left already
}

}  // namespace

std::optional<ConnectRequest> ParseConnectRequest(std::string_view frame) {
  JuteReader in(frame);
  in.Int();  // the protocol's version, which is always 0
  ConnectRequest request{in.Long(), in.Int(), in.Long(), std::string(in.String())};
  if (!in.rest().empty()) request.accepts_read_only = in.Bool();
  return in.ok() ? std::optional(std::move(request)) : std::nullopt;
}

std::string ConnectResponse(const ConnectRequest& request, const Grant& grant) {
  std::string body;
  JuteWriter out(&body);
  out.Int(0)
      .Int(static_cast<int32_t>(grant.timeout.count()))
      .Long(grant.session)
      .String(grant.password);
  if (request.accepts_read_only.has_value()) out.Bool(grant.read_only);
  std::string frame;
  JuteWriter(&frame).String(body);
  return frame;
}

void Handshake(Context& context, const ConnectRequest& request, const Lifetime& owner,
               HandshakeDone done) {
  if (!context.node.facts().follow().is_primary()) return done(errors::NotPrimary());
  if (!context.can_serve()) {
    return done(
        absl::UnavailableError("a learner or a damaged member serves no ZooKeeper session"));
  }
  if (request.session >> kTagShift == kReadOnlyTag) return done(std::optional<Grant>());
  if (kMutantExpiryByLocalState && request.session != 0 &&
      !context.node.lease_table().Contains(request.session)) {
    return done(std::optional<Grant>());
  }
  if (context.read_only) return done(GrantWithoutQuorum(context, request));
  if (CheckNotAhead(context, request).ok())
    return ProposeSession(context, request, owner, std::move(done));
  context.node.WhenReadable(owner.IfAlive([&context, request, &owner, done](absl::Status status) {
    if (status.ok()) status = CheckNotAhead(context, request);
    status.ok() ? ProposeSession(context, request, owner, done) : done(status);
  }));
}

}  // namespace keelson::server::zookeeper
