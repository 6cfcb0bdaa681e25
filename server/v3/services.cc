#include "server/v3/services.h"

#include <utility>

#include "server/access/auth_errors.h"
#include "server/access/judge.h"
#include "server/access/passwords.h"
#include "server/api/gate.h"
#include "server/api/methods.h"
#include "server/node/node.h"
#include "server/v3/auth_service.h"
#include "server/v3/backup_service.h"
#include "server/v3/cluster_service.h"
#include "server/v3/election_service.h"
#include "server/v3/follow_service.h"
#include "server/v3/fresh_reads.h"
#include "server/v3/health_service.h"
#include "server/v3/history_service.h"
#include "server/v3/kv_service.h"
#include "server/v3/leader_wait.h"
#include "server/v3/lease_service.h"
#include "server/v3/local_client.h"
#include "server/v3/lock_service.h"
#include "server/v3/maintenance_service.h"
#include "server/v3/mutants.h"
#include "server/v3/reflection_service.h"
#include "server/v3/target_secrets.h"
#include "server/v3/traffic_service.h"
#include "server/v3/upgrade_service.h"
#include "server/v3/watch_service.h"

namespace keelson::server {
namespace {

// Another member may have given a token that this one has not heard of yet.
Methods::Later WhenTokenIsKnown(Node& node, const CallContext& context,
                                const absl::Status& refusal) {
  if (refusal != errors::InvalidAuthToken() || !node.callers().IsAhead(context)) return nullptr;
  return [&node](const std::function<void()>& again) {
    node.WhenReadable([again](const absl::Status&) { again(); });
  };
}

// A signed token has a fixed end. A simple one ends with its password, and with authentication.
bool StaysLoggedIn(Node& node, const Caller& caller) {
  const AccessTable::User* const user = node.access().FindUser(caller.user);
  return node.callers().signed_tokens() == nullptr && user != nullptr &&
         user->since <= caller.revision && node.access().enabled_at() <= caller.revision;
}

WatchService::Hooks WatchHooks(Node& node) {
  return {.recognise =
              [&node](const CallContext& context) { return node.callers().Recognise(context); },
          .permit =
              [&node](const Caller& caller, const storage::KeyRange& range) {
                return Judge(node.access(), caller).MayRead(range);
              },
          .permit_some =
              [&node](const Caller& caller, const storage::KeyRange& range) {
                return Judge(node.access(), caller).MayReadSome(range);
              },
          .stays_logged_in = [&node](const Caller& caller) { return StaysLoggedIn(node, caller); }};
}

}  // namespace

// Destroyed from the last to the first: each uses only those above it.
struct Services::Parts {
  Parts(Node& node, Loop& loop, Admit admit, int bcrypt_cost)
      : methods(
            [&node, admit = std::move(admit)](const CallContext& context, Right usual) {
              const Right right = RightWithTargets(node, context, usual);
              const absl::Status status = admit ? admit(context, right) : absl::OkStatus();
              return status.ok() ? CheckCall(node, context, right) : status;
            },
            [&node](const CallContext& context, const absl::Status& refusal) {
              return WhenTokenIsKnown(node, context, refusal);
            }),
        passwords(loop, node.runner(), node.random(), bcrypt_cost),
        auth(node, passwords),
        kv(node),
        history(node),
        lease(node),
        cluster(node),
        maintenance(node),
        watch(node.watches(), WatchHooks(node)),
        local(methods, loop),
        lock(local),
        election(local),
        reflection(methods),
        fresh(node),
        leader_wait(node) {
    kv.AddTo(methods);
    history.AddTo(methods);
    lease.AddTo(methods);
    cluster.AddTo(methods);
    maintenance.AddTo(methods);
    AddBackupService(node, methods);
    AddUpgradeService(node, methods);
    AddFollowService(node, methods);
    auth.AddTo(methods);
    node.OnAccessChange([this] { watch.JudgeAgain(); });
    lock.AddTo(methods);
    election.AddTo(methods);
    health.AddTo(methods);
    reflection.AddTo(methods);
    const Method method = watch.WatchMethod();
    methods.Add(method.path, method.kind, method.start);
    fresh.Extend(methods);
    leader_wait.Extend(methods);
    AddTrafficService(node, methods);
  }

  Methods methods;
  Passwords passwords;
  AuthService auth;
  KvService kv;
  HistoryService history;
  LeaseService lease;
  ClusterService cluster;
  MaintenanceService maintenance;
  WatchService watch;
  LocalClient local;
  LockService lock;
  ElectionService election;
  HealthService health;
  ReflectionService reflection;
  FreshReads fresh;
  LeaderWait leader_wait;
};

Services::Services(Node& node, Loop& loop, Admit admit, int bcrypt_cost)
    : node_(node), parts_(std::make_unique<Parts>(node, loop, std::move(admit), bcrypt_cost)) {}
Services::~Services() { node_.OnAccessChange(nullptr); }

Methods& Services::methods() { return parts_->methods; }
Passwords& Services::passwords() { return parts_->passwords; }

void Services::GuardAuthorityKeys() { parts_->kv.GuardAuthorityKeys(); }

void Services::SendArchivesByDefault() { parts_->maintenance.SendArchivesByDefault(); }

void Services::EndTurn(absl::FunctionRef<void()> flush_calls) {
  node_.EndTurn();
  if (!kMutantAnswersNotFlushed) flush_calls();
  if (!kMutantPeersNotFlushed) node_.FlushPeers();
}

void Services::Shutdown() { parts_->health.Shutdown(); }

}  // namespace keelson::server
