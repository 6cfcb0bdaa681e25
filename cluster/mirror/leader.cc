#include "cluster/mirror/leader.h"

#include <utility>

#include "cluster/mirror/controllers/conversions.h"
#include "cluster/model/codec.h"

namespace keelson::mirror {
namespace {

// Also fails for a record that the view could not read.
template <typename Record>
client::Compare IsStill(const std::string& key, const Record* record) {
  return record != nullptr ? client::Compare::Value(key).Equals(model::ToJson(*record))
                           : client::Compare::CreateRevision(key).Equals(0);
}

// Whether both hosts are live and the primary serves, but the copy has no connection to it.
bool IsApart(const model::ClusterView& view, const std::string& name, const model::Mirror& mirror) {
  const model::MirrorReport* const primary = FindMirrorReport(view, name, mirror.primary);
  const model::MirrorReport* const copy = FindMirrorReport(view, name, mirror.copy);
  return primary != nullptr && primary->mounted && view.IsLive(mirror.primary) && copy != nullptr &&
         !copy->sees_primary && view.IsLive(*mirror.copy) && !IsCopyCurrent(view, name, mirror);
}

}  // namespace

void Leader::Start() {
  const auto forget = [this] {
    lost_since_.clear();
    apart_since_.clear();
  };
  scope_.Spawn(RunDuty(context_.host.leader_context(), absl::Milliseconds(200),
                       std::bind_front(&Leader::Reconcile, this), forget));
}

Background Leader::Reconcile(const agent::Leadership& leader) {
  const std::vector<Write> writes = Decide();
  for (const Write& write : writes) {
    KEELSON_AWAIT_RESULT(result, leader.Commit(write.txn));
    if (!result.ok()) break;
    if (result->succeeded) context_.log.Info("changed the records of a mirror", write.log);
  }
  // A cluster without mirrors needs only one round a second.
  if (leader.view().records().Of<model::Mirror>().empty())
    KEELSON_AWAIT(leader.Sleep(absl::Milliseconds(900)));
}

Situation Leader::CurrentSituation() {
  Situation situation{context_.view(), context_.store(), context_.now()};
  situation.awaits_hosts = context_.host.ledger().AwaitedHost().has_value();
  const client::EventLoop::Instant now = context_.loop().Now();
  std::erase_if(lost_since_,
                [this](const auto& host) { return context_.view().IsLive(host.first); });
  const auto earlier = std::exchange(apart_since_, {});
  for (const auto& [key, mirror] : context_.view().records().Of<model::Mirror>()) {
    if (IsApart(context_.view(), key.name, mirror)) {
      const std::pair epoch(key.name, mirror.epoch);
      apart_since_[epoch] = earlier.contains(epoch) ? earlier.at(epoch) : now;
      if (now - apart_since_[epoch] >= absl::Milliseconds(kLossGrace))
        situation.long_apart.insert(key.name);
    }
    for (const std::string& host : mirror.hosts()) {
      if (context_.view().IsLive(host)) continue;
      const client::EventLoop::Instant since = lost_since_.try_emplace(host, now).first->second;
      if (now - since >= absl::Milliseconds(kLossGrace)) situation.long_lost.insert(host);
    }
  }
  return situation;
}

client::Txn Leader::TxnOf(const std::string& name, const std::optional<model::Mirror>& next) const {
  const std::string key = model::KeyFor<model::Mirror>({name});
  const model::Mirror* const before = FindMirror(context_.view(), name);
  client::Txn txn;
  txn.If(IsStill(key, before));
  if (before != nullptr) {
    // A fence that commits first makes a fail-over fail, and the other way round.
    const model::RecordName state{name, before->primary};
    txn.If(IsStill(model::KeyFor<model::CopyState>(state),
                   context_.view().records().Find<model::CopyState>(state)));
    for (const std::string& host : before->hosts()) {
      if (next && next->hosts().contains(host)) continue;
      txn.Then(client::Op::Delete(
          client::KeyRange::Key(model::KeyFor<model::MirrorSecret>({name, host}))));
    }
  }
  txn.Then(next ? client::Op::Put(key, model::ToJson(*next))
                : client::Op::Delete(client::KeyRange::Key(key)));
  if (!next || !next->copy || (before != nullptr && before->epoch == next->epoch)) return txn;
  const std::string secret =
      model::EncodeText(model::MirrorSecret{next->epoch, context_.new_secret()});
  for (const std::string& host : {next->primary, *next->copy})
    txn.Then(client::Op::Put(model::KeyFor<model::MirrorSecret>({name, host}), secret));
  return txn;
}

// The former host may just have reported that a user has removed a volume, so its report must be
// the same. Each switch makes it report again, which is why the volumes switch in batches.
void Leader::AddVolumeWrites(const Situation& situation, std::vector<Write>& writes) {
  constexpr size_t kMostAtOnce = 50;
  const model::ClusterView& view = situation.view;
  const std::map<std::string, model::Volume>& records = view.resources().volumes();
  // By mirror and former host.
  std::map<std::pair<std::string, std::string>, std::map<std::string, model::Volume>> batches;
  for (const auto& [name, volume] : DecideVolumes(situation)) {
    auto& batch = batches[{*volume.mirror, records.at(name).host}];
    if (batch.size() < kMostAtOnce) batch.emplace(name, volume);
  }
  for (const auto& [place, batch] : batches) {
    Write& write = writes.emplace_back();
    const std::string report = model::InfoKey(place.second);
    write.txn.If(client::Compare::ModRevision(report).Equals(view.RevisionOf(report)))
        .If(IsStill(model::KeyFor<model::Mirror>({place.first}), FindMirror(view, place.first)));
    for (const auto& [name, volume] : batch) {
      const std::string key = model::VolumeKey(name);
      write.txn.If(IsStill(key, &records.at(name))).Then(client::Op::Put(key, ToJson(volume)));
    }
    write.log.Text("mirror", place.first)
        .Uint("volumes", batch.size())
        .Text("host", batch.begin()->second.host);
  }
}

std::vector<Leader::Write> Leader::Decide() {
  const Situation situation = CurrentSituation();
  std::vector<Write> writes;
  for (const auto& [name, change] : DecideMirrors(situation)) {
    Write& write = writes.emplace_back(Write{TxnOf(name, change.next)});
    write.log.Text("mirror", name).Text("cause", change.cause);
    if (!change.next) continue;
    write.log.Text("primary", change.next->primary)
        .SomeText("copy", change.next->copy.value_or(""));
  }
  AddVolumeWrites(situation, writes);
  for (const auto& [id, move] : DecideConversions(situation)) {
    Write& write = writes.emplace_back();
    const std::string key = model::KeyFor<model::Move>({id});
    write.txn.If(client::Compare::CreateRevision(key).Equals(0))
        .Then(client::Op::Put(key, model::ToJson(move)));
    write.log.Text("move", id).Text("cause", "the number of copies has changed");
  }
  return writes;
}

}  // namespace keelson::mirror
