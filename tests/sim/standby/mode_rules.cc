#include "tests/sim/standby/mode_rules.h"

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "server/apply/lease_book.h"

namespace keelson::sim {

std::map<int64_t, int64_t> LeasesOf(SimMember& member) {
  std::map<int64_t, int64_t> leases;
  const absl::Status status = member.node().store().ForEachLease(
      [&](int64_t id, std::string_view record) { leases[id] = server::LeaseRecordTtl(record); });
  KEELSON_CHECK(status.ok(), "no disk fails in these runs");
  return leases;
}

ModeRules::ModeRules(Site& first, Site& second) : first_(first), second_(second) {
  first.cluster.AfterTurns(
      [this](SimMember& member, const raft::StateView&) { OnTurn(first_, second_, member); });
  second.cluster.AfterTurns(
      [this](SimMember& member, const raft::StateView&) { OnTurn(second_, first_, member); });
}

Site& ModeRules::SiteOf(const SimMember& member) const {
  return first_.cluster.Find(member.id()) != nullptr ? first_ : second_;
}

void ModeRules::ExpectPrimary(const Site* site) {
  expected_primary_ = site;
  if (site == nullptr || site->is_primary()) return;
  site->cluster.truth().Violated(absl::StrCat("kvctl has reported that ", site->name,
                                              " accepts writes, but its mode is ",
                                              v1::FollowMode_Name(site->mode())));
}

void ModeRules::OnTurn(Site& site, Site& other, SimMember& member) {
  const v1::FollowRecord record = member.node().facts().follow().record();
  if (record.mode() == v1::FOLLOW_FENCED) CheckFrozen(site, record.epoch(), member);
  if (record.epoch() <= site.record.epoch()) return;
  site.record = record;
  site.cluster.world().Tell(absl::StrCat(site.name, " is at revision ",
                                         member.node().store().revision(), " with ",
                                         record.ShortDebugString()));
  CheckTransition(site, other, member);
}

void ModeRules::CheckFrozen(const Site& site, uint64_t epoch, SimMember& member) {
  const int64_t revision = member.node().store().revision();
  const auto [frozen, is_new] = frozen_.try_emplace({site.name, epoch});
  if (is_new) frozen->second = {revision, LeasesOf(member)};
  if (revision == frozen->second.revision) return;
  site.cluster.truth().Violated(
      absl::StrCat("a fenced cluster has applied a write: ", member.name(), " is at revision ",
                   revision, ", and the fence at ", frozen->second.revision));
}

void ModeRules::CheckTransition(const Site& site, const Site& other, SimMember& member) {
  ExpectPrimary(expected_primary_);
  const v1::FollowNote& note = site.record.note();
  const bool is_forced = note.forced_at() != 0 || other.record.note().forced_at() != 0;
  if (site.is_primary() && other.is_primary() && !is_forced)
    site.cluster.truth().Violated("both clusters are primaries");
  if (site.mode() == v1::FOLLOW_SWITCHING && note.equal_at() != 0) CheckEqual(other, member);
}

// From this record on, any command may promote the member's cluster without asking the source.
void ModeRules::CheckEqual(const Site& source, SimMember& member) {
  const Truth& truth = source.cluster.truth();
  if (source.mode() != v1::FOLLOW_FENCED)
    truth.Violated("a switch may promote its target, but the source is not fenced");
  const Frozen& frozen = frozen_.at({source.name, source.record.epoch()});
  if (member.node().store().revision() != frozen.revision) {
    truth.Violated(absl::StrCat("a switch may promote its target at revision ",
                                member.node().store().revision(), ", but the source has ",
                                frozen.revision));
  }
  if (LeasesOf(member) != frozen.leases)
    truth.Violated("a switch may promote its target, but the source has other leases");
}

}  // namespace keelson::sim
