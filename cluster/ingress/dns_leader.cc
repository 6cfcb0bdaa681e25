#include "cluster/ingress/dns_leader.h"

#include <functional>
#include <optional>
#include <vector>

#include "base/try.h"
#include "cluster/drivers/dns/programs.h"
#include "cluster/ingress/entries.h"
#include "cluster/ingress/zones.h"
#include "cluster/model/codec.h"
#include "cluster/targets/recovery_file.h"

namespace keelson::ingress {
namespace {

// Holds while the setting and its result are as the view has them now.
template <typename Setting, typename Result>
client::Txn IfBothUnchanged(const agent::LeaderContext& context, const std::string& name) {
  client::Txn txn;
  txn.If(context.Unchanged(model::KeyFor<Setting>({name})))
      .If(context.Unchanged(model::KeyFor<Result>({name})));
  return txn;
}

std::optional<std::string> ErrorText(const absl::Status& status) {
  return status.ok() ? std::nullopt : std::optional(std::string(status.message()));
}

// The result blocks, and needs no view.
std::function<absl::Status()> ProviderCall(const agent::LeaderContext& context,
                                           const std::string& name,
                                           const model::EntryAssignment& assignment) {
  const model::ClusterView& view = context.view();
  const model::EntryAddress& entry = view.records().Of<model::EntryAddress>().at({name});
  if (entry.method == model::EntryAddress::Method::kDns) {
    std::set<std::string> addresses;
    for (const auto& [host, address] : assignment.hosts) addresses.insert(address);
    return [kv = context.client.kv(), zones = Zones(view), name, addresses]() -> absl::Status {
      KEELSON_TRY_VALUE(zone, zones.Open(kv, name));
      return zone->SetAddresses(name, addresses);
    };
  }
  const std::vector<std::string> variables = {
      "KEELSON_ADDRESS=" + name, "KEELSON_HOST=" + assignment.hosts.begin()->first,
      "KEELSON_HOST_ADDRESS=" + assignment.hosts.begin()->second};
  return [kv = context.client.kv(), command = entry.command, variables,
          secret = SecretOf(view, model::Issuer::kEntryPrefix + name)]() -> absl::Status {
    KEELSON_TRY_VALUE(text, OpenSecret(kv, secret));
    return dns::RunUsersCommand(command, variables, text);
  };
}

}  // namespace

agent::Background DnsLeader::Reconcile(const agent::Leadership& leader) {
  const model::ClusterView& view = context_.view();
  for (const auto& [key, zone] : view.records().Of<model::DnsZone>()) {
    if (model::TestOfZone(view, key.name) == nullptr && testing_.insert(key.name).second)
      scope_.Spawn(TestZone(key.name, leader));
  }
  const auto changes = DecideEntries(view, context_.now());
  for (const auto& [key, entry] : view.records().Of<model::EntryAddress>()) {
    if (entry.method != model::EntryAddress::Method::kArp && !changes.contains(key.name) &&
        NeedsCall(key.name) && calling_.insert(key.name).second)
      scope_.Spawn(CallProvider(key.name, leader));
  }

  std::vector<client::Txn> writes;
  for (const auto& [name, assignment] : changes) {
    const std::string key = model::KeyFor<model::EntryAssignment>({name});
    writes.push_back(IfBothUnchanged<model::EntryAddress, model::EntryAssignment>(context_, name));
    writes.back().Then(assignment ? client::Op::Put(key, model::EncodeText(*assignment))
                                  : client::Op::Delete(client::KeyRange::Key(key)));
  }
  for (const client::Txn& txn : writes) KEELSON_AWAIT(leader.Commit(txn));
}

// The call is repeated after a success, too: the slow call of a former leader may have undone it.
bool DnsLeader::NeedsCall(const std::string& name) const {
  constexpr model::Millis kAfterFailure = 10'000;
  constexpr model::Millis kAfterSuccess = 300'000;
  const model::EntryAssignment* const assignment = model::AssignmentOf(context_.view(), name);
  if (assignment == nullptr || assignment->hosts.empty()) return false;
  const auto last = last_calls_.find(name);
  if (last == last_calls_.end()) return true;
  return context_.view().RevisionOf(model::KeyFor<model::EntryAssignment>({name})) >
             last->second.revision ||
         context_.now() - last->second.time > (assignment->applied ? kAfterSuccess : kAfterFailure);
}

agent::Background DnsLeader::CallProvider(std::string name, agent::Leadership leader) {
  const std::string key = model::KeyFor<model::EntryAssignment>({name});
  const model::EntryAssignment before =
      context_.view().records().Of<model::EntryAssignment>().at({name});
  int64_t revision = context_.view().RevisionOf(key);
  client::Txn txn = IfBothUnchanged<model::EntryAddress, model::EntryAssignment>(context_, name);
  const std::function<absl::Status()> call = ProviderCall(context_, name, before);

  // This proves that the agent still leads, and that the store has a quorum.
  KEELSON_AWAIT_RESULT(checked, leader.Commit(txn));
  if (checked.ok() && checked->succeeded) {
    KEELSON_AWAIT_RESULT(called, workers_.Run(call));
    const model::EntryAssignment after{before.hosts, called.ok(), ErrorText(called.status())};
    if (after != before) {
      if (!called.ok())
        context_.log.Warn("can't move an entry address", called.status(),
                          JsonObject().Text("name", name));
      txn.Then(client::Op::Put(key, model::EncodeText(after)));
      KEELSON_AWAIT_RESULT(written, leader.Commit(txn));
      if (written.ok() && written->succeeded) revision = written->header.revision;
    }
    last_calls_[name] = {revision, context_.now()};
  }
  calling_.erase(name);
}

agent::Background DnsLeader::TestZone(std::string zone, agent::Leadership leader) {
  client::Txn txn = IfBothUnchanged<model::DnsZone, model::DnsZoneTest>(context_, zone);
  txn.If(context_.Unchanged(model::KeyFor<model::Issuer>({model::Issuer::kDnsPrefix + zone})));
  const auto test = [kv = context_.client.kv(), zones = Zones(context_.view()),
                     name = "_acme-challenge." + zone]() -> absl::Status {
    const std::string text = "keelson-test-" + targets::NewPassword();
    KEELSON_TRY_VALUE(opened, zones.Open(kv, name));
    KEELSON_TRY(opened->AddText(name, text));
    return opened->RemoveText(name, text);
  };
  KEELSON_AWAIT_RESULT(tested, workers_.Run(test));
  txn.Then(client::Op::Put(model::KeyFor<model::DnsZoneTest>({zone}),
                           model::EncodeText(model::DnsZoneTest{ErrorText(tested.status())})));
  KEELSON_AWAIT(leader.Commit(txn));
  KEELSON_AWAIT(context_.Sleep(absl::Seconds(1)));  // The view gets the result meanwhile.
  testing_.erase(zone);
}

}  // namespace keelson::ingress
