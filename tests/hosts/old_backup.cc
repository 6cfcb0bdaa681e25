#include "tests/hosts/old_backup.h"

#include "client/keelson/internal/core.h"

namespace keelson::sim {

OldBackup::OldBackup(SimCluster& cluster, Rules& rules,
                     std::vector<std::unique_ptr<SimHost>>& hosts)
    : cluster_(cluster),
      rules_(rules),
      hosts_(hosts),
      loop_(std::make_shared<AgentLoop>(cluster.world(), 0)),
      client_(std::make_shared<client::internal::Core>(
          client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop_,
          std::make_shared<MemberLink>(cluster, loop_, std::make_shared<Way>()))) {
  KeepOften();
}

void OldBackup::KeepOften() {
  if (began() || is_chosen_) return;
  kept_ = rules_.pairs();
  const Duration pause = cluster_.dice().Between(std::chrono::seconds(1), std::chrono::seconds(30));
  cluster_.world().After(pause, [this] { KeepOften(); });
}

void OldBackup::KeepNow() {
  kept_ = rules_.pairs();
  is_chosen_ = true;
}

void OldBackup::Restore() {
  // Longer than a lease: what only one host may run has ended by then.
  constexpr std::chrono::seconds kTakes{12};
  if (began()) return;
  step_ = Step::kUnderWay;
  for (auto& host : hosts_) host->Cut();
  cluster_.world().After(kTakes, [this] {
    rules_.BeginRestore();
    Write();
  });
}

// What differs, some of it at a time. What is on a lease ends with it.
void OldBackup::Write() {
  constexpr size_t kMostAtOnce = 100;
  client::Txn txn;
  size_t count = 0;
  for (const auto& [key, value] : rules_.pairs()) {
    if (kept_.contains(key) || count == kMostAtOnce) continue;
    txn.Then(client::Op::Delete(client::KeyRange::Key(key)));
    ++count;
  }
  for (const auto& [key, value] : kept_) {
    const auto now = rules_.pairs().find(key);
    if (count == kMostAtOnce || (now != rules_.pairs().end() && now->second == value)) continue;
    txn.Then(client::Op::Put(key, value));
    ++count;
  }
  if (count == 0) return End();
  client_.kv().CommitAsync(txn).Then([this](const absl::StatusOr<client::TxnResult>&) { Write(); });
}

void OldBackup::End() {
  rules_.EndRestore();
  for (auto& host : hosts_) {
    host->MeetAnotherStore();
    host->Restore();
  }
  step_ = Step::kDone;
}

}  // namespace keelson::sim
