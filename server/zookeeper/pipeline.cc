#include "server/zookeeper/pipeline.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/call_check.h"
#include "base/view.h"
#include "server/api/write_turn.h"
#include "server/znodes/entry.h"
#include "server/zookeeper/audit.h"
#include "server/zookeeper/mutants.h"
#include "server/zookeeper/reads.h"

namespace keelson::server::zookeeper {
namespace {

using Kind = Request::Kind;

// Counted against the quota for each operation, beside the request's bytes.
constexpr size_t kOperationOverhead = 512;

bool IsReadWithoutWatch(const Request& request) {
  if (request.kind != Kind::kRead) return false;
  if (request.opcode == OpCode::kMultiRead) return true;
  JuteReader in(request.body);
  in.Path();
  return !in.Bool();  // False also for a read that has no such flag.
}

}  // namespace

void Pipeline::Add(Request request) {
  if (lifetime_.ended()) return;
  queued_bytes_ += request.body.size();
  queue_memory_.Set(queued_bytes_ - queued_bytes_ % parts_.context.options.memory_step);
  ++parts_.context.stats.outstanding;
  ++parts_.client.stats.outstanding;
  queue_.push_back(std::move(request));
}

bool Pipeline::is_full() const {
  return queue_.size() >= parts_.context.options.max_queued_requests ||
         queued_bytes_ >= parts_.context.options.max_queued_bytes;
}

void Pipeline::Stop() {
  if (lifetime_.ended()) return;
  lifetime_.End();
  parts_.context.stats.outstanding -= queue_.size();
  for (size_t i = 0; i < proposed_; ++i) {
    if (queue_[i].kind != Kind::kWrite) continue;
    AuditRequest(parts_.context.options.audit, queue_[i], std::nullopt, parts_.peer,
                 parts_.credentials.ids());
  }
}

void Pipeline::Fail(const absl::Status& status) { parts_.owner.Close(ToStd(status.message())); }

bool Pipeline::MayGoOn() const {
  return grant_ && !lifetime_.ended() && !queue_.empty() && proposed_ == 0 && !syncing_ &&
         !waits_for_turn_ && long_reads_ == 0 &&
         parts_.outbox.bytes() < parts_.context.options.outbox_high_water;
}

bool Pipeline::Run() {
  if (!MayGoOn()) return false;
  if (!KEELSON_CALL_CHECK(!parts_.context.dispatcher.in_slice(),
                          "the newest revision has been dispatched")) {
    Fail(BrokenCallError());
    return false;
  }
  if (node_.OutOfService()) parts_.owner.Close("");
  if (const std::optional<int64_t> revision = parts_.context.dispatcher.before_long_slice()) {
    ServeBeforeLongSlice(*revision);
    return false;
  }
  for (size_t served = 0; MayGoOn() && PassesSaslCheck(); ++served) {
    if (served == parts_.context.options.requests_per_run || (served > 0 && restorer_)) {
      parts_.owner.Yield();
      break;
    }
    RefuseIfImpossible(queue_.front());
    if (queue_.front().kind == Kind::kWrite) {
      Propose();
    } else if (!TakeReadTurn()) {
      break;
    } else if (queue_.front().kind == Kind::kBarrier) {
      ServeBarrier();
    } else {
      ServeRead(node_.store().revision());
    }
  }
  return proposed_ > 0 || syncing_;
}

// A client must not read a change before its event, nor the old state after it. Clients ignore the
// zxid of a ping. A read-only client may have come from a member that has shown it the change.
void Pipeline::ServeBeforeLongSlice(int64_t revision) {
  Dispatcher& dispatcher = parts_.context.dispatcher;
  const bool may_read =
      !grant_->read_only && !dispatcher.HasEventAfter(parts_.connection, revision);
  for (size_t served = 0; MayGoOn() && PassesSaslCheck(); ++served) {
    if (served == parts_.context.options.requests_per_run) return parts_.owner.Yield();
    const Request& request = queue_.front();
    if (request.opcode != OpCode::kPing && !(may_read && IsReadWithoutWatch(request))) {
      return dispatcher.ResumeAfterSlice(parts_.connection);
    }
    if (!TakeReadTurn()) return;
    ServeRead(revision);
  }
}

// Returns whether the request at the front may be served now. If not, Run follows in its turn.
bool Pipeline::TakeReadTurn() {
  if (std::exchange(has_turn_, false) || queue_.front().opcode == OpCode::kPing ||
      MayReadNow(parts_.account))
    return true;
  waits_for_turn_ = true;
  parts_.account->budget().WhenMayRead(parts_.account, lifetime_.IfAlive([this] {
    waits_for_turn_ = false;
    has_turn_ = true;
    Run();
  }));
  return false;
}

bool Pipeline::PassesSaslCheck() {
  const OpCode opcode = queue_.front().opcode;
  if (!parts_.context.options.require_sasl || parts_.credentials.Has("sasl") ||
      opcode == OpCode::kSasl || opcode == OpCode::kAuth) {
    return true;
  }
  Respond(Error::kSaslRequired);
  parts_.owner.Finish();
  return false;
}

void Pipeline::RefuseIfImpossible(Request& write) {
  if (write.kind != Kind::kWrite) return;
  const auto cost = static_cast<int64_t>(write.body.size() + write.operations * kOperationOverhead);
  if (grant_->read_only && write.opcode == OpCode::kClose) {
    write.kind = Kind::kBarrier;
  } else if (grant_->read_only) {
    write.Refuse(Error::kReadOnly);
  } else if (write.grows && !node_.HasSpaceFor(cost)) {
    write.Refuse(Error::kQuotaExceeded);
  }
}

void Pipeline::Propose() {
  v1::ZooKeeperEntry entry;
  entry.set_session(grant_->session);
  auto& writes = *entry.mutable_writes();
  writes.set_attachment(grant_->attachment);
  *writes.mutable_id() = parts_.credentials.ids();
  const Options& options = parts_.context.options;
  size_t operations = 0;
  size_t bytes = 0;
  size_t reads = 0;
  for (size_t i = 0; i < queue_.size() && queue_[i].kind != Kind::kBarrier; ++i) {
    Request& request = queue_[i];
    if (i > 0) RefuseIfImpossible(request);
    if (request.kind != Kind::kWrite) {
      if (++reads > options.max_reads_in_entry) break;
      continue;
    }
    // A close can delete any number of nodes, so it has an entry of its own.
    operations += request.opcode == OpCode::kClose ? kMaxEntryOperations : request.operations;
    bytes += request.body.size();
    if (i > 0 && (operations > options.max_entry_operations || bytes > options.max_entry_bytes))
      break;
    auto& write = *writes.add_write();
    write.set_opcode(static_cast<int32_t>(request.opcode));
    write.set_body(request.body);
    proposed_ = i + 1;
  }
  WriteInTurn(node_, parts_.account, entry.SerializeAsString(),
              is_closing_session() ? 1 : operations,
              lifetime_.IfAlive([this](const ApplyResult& applied) { OnApplied(applied); }),
              [&node = node_](std::string_view encoded, Node::WriteDone done) {
                node.Write(WriteKind::kZooKeeper, encoded, std::move(done));
              });
}

// ZooKeeper has no error for an unknown outcome: a lost connection is how clients learn of one.
void Pipeline::OnApplied(const ApplyResult& applied) {
  if (!applied.status.ok() && kMutantUnknownIsFailed) {
    while (proposed_ > 0) Respond(Error::kQuotaExceeded);
    return;
  }
  if (!applied.status.ok()) return Fail(applied.status);
  const auto& result = static_cast<const v1::ZooKeeperResult&>(*applied.response);
  if (result.outcome() != v1::ZooKeeperResult::APPLIED) return parts_.owner.Close("");
  const bool closes = is_closing_session();
  ServeEntry(result);
  if (closes) return parts_.owner.Finish();
  if (!queue_.empty()) parts_.context.dispatcher.ResumeAfterSlice(parts_.connection);
}

void Pipeline::ServeEntry(const v1::ZooKeeperResult& result) {
  int64_t revision = 0;
  for (const v1::ZooKeeperResult::Response& response : result.response()) {
    if (!KEELSON_CALL_CHECK(proposed_ > 0, "each response belongs to a write"))
      return Fail(BrokenCallError());
    while (!lifetime_.ended() && queue_.front().kind != Kind::kWrite) {
      ServeRead(kMutantReadSeesLaterWrite ? node_.store().revision() : revision);
    }
    revision = response.zxid();
    if (!kMutantResponseBeforeEvent) parts_.context.dispatcher.AdvanceTo(revision);
    if (lifetime_.ended()) return;
    Respond({queue_.front().xid, revision, static_cast<Error>(response.error()), response.body()},
            static_cast<Error>(response.cause()));
  }
  if (!KEELSON_CALL_CHECK(proposed_ == 0, "each write of an entry has a response"))
    Fail(BrokenCallError());
}

// REQUIRES: exactly the events up to `revision` were dispatched, so that a new watch misses none.
void Pipeline::ServeRead(int64_t revision) {
  const Request& request = queue_.front();
  if (request.kind == Kind::kRefused)
    return Respond({request.xid, revision, request.refusal}, request.refusal);
  const ReadTimer timer(parts_.account);
  const storage::ReadViewPtr view = node_.View();
  const ReadSource source{*view, revision, grant_->session, parts_.credentials.ids()};
  const auto result = Read(request, source);
  if (!result.ok()) return Fail(result.status());
  if (result->watch != 0) {
    WatchTable& table = parts_.context.dispatcher.watches();
    const absl::Status added = AddWatch(table, parts_.connection, result->path, result->watch);
    if (!added.ok()) return Fail(added);
  }
  // The reads between the writes of an entry get here even if the outbox is full.
  const bool fits = result->body.size() <= MaxResponseBytes(parts_.account) &&
                    parts_.outbox.bytes() < parts_.context.options.outbox_high_water;
  if (!result->is_too_long && (fits || result->body.size() < parts_.context.options.memory_step))
    return Respond({request.xid, revision, result->error, result->body}, result->error);
  ++long_reads_;
  ReadBesideLoop(std::make_shared<SlicedRead>(TakeFront(), view, source),
                 std::make_shared<LongRead>(node_.runner(), parts_.account),
                 parts_.outbox.Reserve());
}

void Pipeline::ReadBesideLoop(const std::shared_ptr<SlicedRead>& read,
                              const std::shared_ptr<LongRead>& runner, Outbox::Slot slot) {
  RunBeside(
      *runner, Runner::Lane::kRead, lifetime_, [read] { return read->Step(); },
      [this, read, runner, slot](const absl::StatusOr<bool>& is_complete) {
        if (!is_complete.ok()) return Fail(is_complete.status());
        const ReadResult& result = read->result();
        runner->SetBuilt(result.body.size());
        if (!*is_complete) return ReadBesideLoop(read, runner, slot);
        --long_reads_;
        parts_.outbox.Fill(slot,
                           {read->request().xid, read->revision(), result.error, result.body});
        Note(read->request(), result.error, result.body.size());
      });
}

void Pipeline::ServeBarrier() {
  const Request& request = queue_.front();
  switch (request.opcode) {
    case OpCode::kSync:
      return ServeSync();
    case OpCode::kAuth:
    case OpCode::kSasl:
      return ServeLogin();
    case OpCode::kGetEphemerals:
    case OpCode::kGetAllChildrenNumber:
      return ServeRead(node_.store().revision());
    case OpCode::kSetWatches:
    case OpCode::kSetWatches2:
      return ServeSetWatches();
    case OpCode::kAddWatch:
    case OpCode::kCheckWatches:
    case OpCode::kRemoveWatches: {
      const auto error =
          ChangeWatch(request, parts_.context.dispatcher.watches(), parts_.connection);
      if (!error.ok()) return Fail(error.status());
      // The response to addWatch has a number as its body, which is 0.
      const bool has_body = request.opcode == OpCode::kAddWatch && *error == Error::kOk;
      return Respond(*error, std::string(has_body ? sizeof(int32_t) : 0, '\0'));
    }
    case OpCode::kReconfig:
      return Respond(Error::kReconfigDisabled);
    default:
      Respond(request.opcode == OpCode::kClose ? Error::kOk : Error::kUnimplemented);
      return parts_.owner.Finish();
  }
}

void Pipeline::ServeSync() {
  JuteReader in(queue_.front().body);
  in.String();
  if (!in.ok() || grant_->read_only)
    return Respond(in.ok() ? Error::kReadOnly : Error::kUnreadable);
  syncing_ = true;
  const size_t path_bytes = queue_.front().body.size() - in.rest().size();
  node_.WhenReadable(lifetime_.IfAlive([this, path_bytes](const absl::Status& status) {
    if (!status.ok()) return Fail(status);
    syncing_ = false;
    Dispatcher& dispatcher = parts_.context.dispatcher;
    if (dispatcher.before_long_slice()) return dispatcher.ResumeAfterSlice(parts_.connection);
    Respond(Error::kOk, std::string_view(queue_.front().body).substr(0, path_bytes));
  }));
}

void Pipeline::ServeLogin() {
  const Request& request = queue_.front();
  JuteReader in(request.body);
  std::string body;
  Error error = Error::kAuthFailed;
  if (request.opcode == OpCode::kAuth) {
    in.Int();
    const std::string_view scheme = in.String();
    const std::string_view secret = in.String();
    if (in.ok() && parts_.credentials.Authenticate(scheme, secret)) error = Error::kOk;
  } else if (const auto token = parts_.credentials.ContinueSasl(in.String(), node_.random())) {
    JuteWriter(&body).String(*token);
    error = Error::kOk;
  } else {
    JuteWriter(&body).Null();
    if (parts_.context.options.require_sasl) error = Error::kSaslRequired;
  }
  Respond({request.xid, 0, error, body}, error);
  if (error != Error::kOk) parts_.owner.Finish();
}

void Pipeline::ServeSetWatches() {
  const ReadTimer timer(parts_.account);
  if (!restorer_) restorer_ = WatchRestorer::Parse(queue_.front());
  if (!restorer_) return Respond(Error::kUnreadable);
  const auto done = restorer_->Step(*node_.View(), parts_.context.dispatcher.watches(),
                                    parts_.connection, parts_.context.options.watches_per_step,
                                    [this](const Event& event) { parts_.outbox.Add(event); });
  if (!done.ok()) return Fail(done.status());
  if (!*done) return;
  restorer_.reset();
  Respond(Error::kOk);
}

void Pipeline::Respond(Error error, std::string_view body) {
  Respond({queue_.front().xid, node_.store().revision(), error, body}, error);
}

void Pipeline::Respond(const Response& response, Error cause) {
  parts_.outbox.Add(response);
  parts_.client.zxid = std::max(parts_.client.zxid, response.zxid);
  Note(TakeFront(), cause, response.body.size());
}

Request Pipeline::TakeFront() {
  Request request = std::move(queue_.front());
  queue_.pop_front();
  queued_bytes_ -= request.body.size();
  queue_memory_.Set(queued_bytes_ - queued_bytes_ % parts_.context.options.memory_step);
  --parts_.context.stats.outstanding;
  --parts_.client.stats.outstanding;
  if (proposed_ > 0) --proposed_;
  return request;
}

void Pipeline::Note(const Request& request, Error cause, size_t response_bytes) {
  CountTraffic(parts_.account, request, response_bytes, parts_.credentials.ids());
  ClientInfo& client = parts_.client;
  client.opcode = request.opcode;
  if (request.xid >= 0) client.xid = request.xid;
  client.responded = node_.loop().Now();
  client.latency = client.responded - request.received;
  client.stats.AddResponse(client.latency);
  parts_.context.stats.AddResponse(client.latency);
  AuditRequest(parts_.context.options.audit, request, cause, parts_.peer, parts_.credentials.ids());
  parts_.owner.OnResponse();
}

}  // namespace keelson::server::zookeeper
