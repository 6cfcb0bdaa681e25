#include "cluster/schedule/roll.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/keys.h"
#include "cluster/model/place.h"
#include "cluster/schedule/make_way.h"
#include "cluster/schedule/mutants.h"
#include "cluster/schedule/together.h"

namespace keelson::schedule {
namespace {

using model::Allocation;
using model::Phase;
using model::Status;

constexpr size_t kReleasesKept = 11;  // the one that runs, and ten to go back to

std::string SeatName(const std::string& app, const std::string& service, int64_t slot) {
  return absl::StrCat(app, "/", service, "/", slot);
}

// Place() gives each allocation the revision of its decision.
uint64_t BirthOf(const model::ContainerName& name) {
  uint64_t revision = 0;
  const size_t dash = name.id.rfind('-');
  return absl::SimpleHexAtoi(name.id.substr(dash + 1), &revision) ? revision : 0;
}

}  // namespace

Roll::Roll(const std::string& app, const model::AppView& view, const model::ClusterView& cluster,
           Placement& placement, model::Millis now)
    : app_(app), view_(view), cluster_(cluster), placement_(placement), now_(now) {
  for (const auto* const one : cluster.ContainersOf(app)) {
    const auto& [name, container] = *one;
    const Allocation* allocation = container.allocation ? &*container.allocation : nullptr;
    if (allocation == nullptr) allocation = TakeBack(name, *container.state);
    if (allocation == nullptr) continue;
    const auto host = cluster.hosts().find(name.host);
    const bool live = host != cluster.hosts().end() && host->second.live;
    const bool awaited = host != cluster.hosts().end() && host->second.awaited;
    seats_.push_back({.name = &name,
                      .allocation = allocation,
                      .state = container.state ? &*container.state : nullptr,
                      .live = live,
                      .stays = (live || awaited) && !host->second.settings.drained});
  }
}

std::vector<Change> Roll::Run() {
  Adopt();
  if (!view_.wanted) {
    RemoveAll();
    return std::move(changes_);
  }
  ChooseRelease();
  if (release_ == nullptr) {
    SetStep(Status::Step::kFailed, absl::StrCat("release ", status_.release, " is not stored"));
  } else {
    for (const std::string& volume : view_.wanted->new_volumes) placement_.AllowNew(volume);
    Read();
    for (auto& [name, part] : parts_) Converge(part);
    Judge();
    BeginRuns();
  }
  if (!view_.status || *view_.status != status_) {
    changes_.push_back({model::StatusKey(app_), model::ToJson(status_)});
  }
  if (view_.releases.size() > kReleasesKept) {
    const int64_t oldest = view_.releases.begin()->first;
    if (oldest != status_.good && oldest != view_.wanted->release) {
      changes_.push_back({model::ReleaseKey(app_, oldest), std::nullopt});
    }
  }
  return std::move(changes_);
}

void Roll::RemoveAll() {
  for (const Seat& seat : seats_) {
    if (!kMutantRemovedStays) Remove(seat);
  }
  if (!seats_.empty()) return;
  for (const auto* const one : cluster_.ContainersOf(app_)) {
    // Whoever waits for the end looks at the status: it goes last.
    if (one->second.state && IsLive(one->first.host)) return;
  }
  for (const auto& [number, release] : view_.releases) {
    changes_.push_back({model::ReleaseKey(app_, number), std::nullopt});
  }
  for (const auto& [id, run] : view_.runs) {
    changes_.push_back({model::RunKey(app_, id), std::nullopt});
  }
  if (view_.status) changes_.push_back({model::StatusKey(app_), std::nullopt});
}

bool Roll::IsLive(const std::string& host) const {
  const auto found = cluster_.hosts().find(host);
  return found != cluster_.hosts().end() && found->second.live;
}

void Roll::ChooseRelease() {
  if (view_.status) status_ = *view_.status;
  status_.waiting.clear();
  status_.stuck.clear();
  if (!view_.status || status_.release != view_.wanted->release ||
      status_.attempt != view_.wanted->attempt) {
    status_.release = view_.wanted->release;
    status_.attempt = view_.wanted->attempt;
    status_.refused.clear();
    SetStep(Status::Step::kRolling, "");
  }
  const bool back = status_.step == Status::Step::kUndoing || status_.step == Status::Step::kUndone;
  const auto found = view_.releases.find(back ? status_.good : status_.release);
  release_ = found != view_.releases.end() ? &found->second : nullptr;
}

void Roll::SetStep(Status::Step step, const std::string& message) {
  if (status_.step == step && status_.since != 0 && status_.message == message) return;
  if (status_.step != step || status_.since == 0) {
    status_.since = now_;
    status_.refused.clear();
  }
  status_.step = step;
  status_.message = message;
}

bool Roll::WantsStopped(const std::string& service) const {
  const auto& stopped = view_.wanted->stopped_services;
  return view_.wanted->stopped ||
         std::find(stopped.begin(), stopped.end(), service) != stopped.end();
}

void Roll::Read() {
  const JsonValue& application = release_->application;
  const JsonValue* const networks = application.Find("networks");
  const JsonValue* const volumes = application.Find("volumes");
  const JsonValue none = JsonValue::Object();
  for (const auto& [name, spec] : application.MembersOf("services")) {
    Part& part = parts_[name];
    part.service = ServiceOf(name, spec);
    part.networks = NetworksOf(spec, networks != nullptr ? *networks : none);
    part.volumes = VolumesOf(spec, volumes != nullptr ? *volumes : none);
    part.hash = HashOf(spec, part.networks, part.volumes);
    const auto scale = view_.wanted->scale.find(name);
    if (scale != view_.wanted->scale.end()) part.service.replicas = scale->second;
    const auto renewed = view_.wanted->renewed.find(name);
    if (renewed != view_.wanted->renewed.end()) {
      absl::StrAppend(&part.hash, "~", renewed->second);
    }
  }
  for (auto& [name, part] : parts_) {
    // Whoever lives in another's network is made anew with it.
    for (const std::string& other : part.service.beside) {
      const auto found = parts_.find(other);
      if (found != parts_.end()) absl::StrAppend(&part.hash, "+", found->second.hash.substr(0, 8));
    }
  }
  for (auto& [name, part] : parts_) Seats(part);
  for (const Seat& seat : seats_) {
    const std::string& service = seat.allocation->service;
    if (!parts_.contains(service) && !view_.runs.contains(service)) Remove(seat);
  }
  if (!NetworkOfItsOwn(application).empty()) ChooseOneHost();
}

// The newest container that is there decides for all, unless its host has refused one: those of a
// former host are still on their way.
void Roll::ChooseOneHost() {
  std::set<std::string> avoid;
  for (const auto& [service, hosts] : status_.refused) avoid.insert(hosts.begin(), hosts.end());
  uint64_t newest = 0;
  uint64_t newest_of_all = 0;
  std::string latest_host;
  for (const Seat& seat : seats_) {
    const uint64_t birth = BirthOf(*seat.name);
    if (!seat.stays) continue;
    if (birth >= newest_of_all) latest_host = seat.name->host;
    newest_of_all = std::max(newest_of_all, birth);
    if (avoid.contains(seat.name->host) || birth < newest) continue;
    newest = birth;
    one_host_ = seat.name->host;
  }
  if (!one_host_.empty()) return;
  const auto choice = placement_.Choose(app_, WholeOf(release_->application), avoid, "");
  one_host_ = choice.host;
  if (one_host_.empty()) no_host_ = choice.reason;
  // Where every host refuses it, it stays where it is.
  if (avoid.contains(one_host_) && !latest_host.empty()) one_host_ = latest_host;
}

bool Roll::IsCurrent(const Part& part, const Seat& seat) const {
  const bool same = seat.allocation->hash == part.hash || kMutantOldReleaseCounts;
  return GoesOn(seat) || (same && !IsGivenUp(seat));
}

bool Roll::HasFailed(const Seat& seat) {
  return seat.state != nullptr && (seat.state->phase == Phase::kFailed || seat.state->failing);
}

// What had failed before this roll-out began gets a new container.
bool Roll::IsGivenUp(const Seat& seat) const {
  return status_.step == Status::Step::kRolling && seat.allocation->since < status_.since &&
         HasFailed(seat);
}

void Roll::Seats(Part& part) {
  if (part.service.global) part.hosts = placement_.AllThatFit(app_, part.service);
  const size_t count = part.service.global
                           ? part.hosts.size()
                           : static_cast<size_t>(std::max<int64_t>(part.service.replicas, 0));
  part.slots.resize(count);
  for (Seat& seat : seats_) {
    if (seat.allocation->service != part.service.name) continue;
    // What each host has for itself waits there for its host.
    if (part.service.global && !seat.live) continue;
    size_t slot = static_cast<size_t>(seat.allocation->slot) - 1;
    if (part.service.global) {
      const auto host = std::lower_bound(part.hosts.begin(), part.hosts.end(), seat.name->host);
      const bool fits = host != part.hosts.end() && *host == seat.name->host;
      slot = fits ? static_cast<size_t>(host - part.hosts.begin()) : count;
    }
    if (slot >= count) {
      Remove(seat);
      continue;
    }
    part.slots[slot].push_back(&seat);
    if (!IsCurrent(part, seat) || seat.state == nullptr) continue;
    const model::State& state = *seat.state;
    if (state.refused) status_.refused[part.service.name].insert(seat.name->host);
    if (state.ready) Forgive(part.service.name, seat.name->host);
    if (state.phase == Phase::kComplete) ++part.complete;
    if (!seat.live) continue;
    if (state.phase == Phase::kRunning) ++part.running;
    if (state.ready) ++part.ready;
    // Where its host can't have it, another one may.
    if ((state.phase == Phase::kFailed || state.failing) && !state.refused) Fail(part, seat);
  }
}

// A host that has one of the service can have it.
void Roll::Forgive(const std::string& service, const std::string& host) {
  const auto found = status_.refused.find(service);
  if (found == status_.refused.end()) return;
  found->second.erase(host);
  if (found->second.empty()) status_.refused.erase(found);
}

void Roll::Fail(Part& part, const Seat& seat) {
  if (!part.failure.empty()) return;
  const std::string& why = seat.state->message;
  part.failure =
      absl::StrCat(part.service.name, " on ", seat.name->host, ": ", why.empty() ? "failed" : why);
}

void Roll::Converge(Part& part) {
  for (size_t slot = 0; slot < part.slots.size(); ++slot) {
    if (IsMoving(part, slot)) ++part.moving;
  }
  for (size_t slot = 0; slot < part.slots.size(); ++slot) ConvergeSlot(part, slot);
}

// Whether the slot's new container is not ready yet. Replace() counts the slots that have none.
bool Roll::IsMoving(const Part& part, size_t slot) const {
  const std::vector<Seat*>& seats = part.slots[slot];
  return std::any_of(seats.begin(), seats.end(), [&](const Seat* seat) {
    if (!IsCurrent(part, *seat) || !seat->stays) return false;
    if (part.service.stop_first) {
      // A failed container blocks the other slots only during a roll-out, which is then undone.
      return WorthOf(*seat) < 3 && (!HasFailed(*seat) || status_.step == Status::Step::kRolling);
    }
    return seats.size() > 1 &&
           (seat->state == nullptr || (!seat->state->ready && !seat->state->refused));
  });
}

Placement::Replaced Roll::NamesIn(const Part& part, size_t slot) {
  Placement::Replaced names;
  for (const Seat* seat : part.slots[slot]) names.push_back(*seat->name);
  return names;
}

// How good a current container is: the best stays.
int Roll::WorthOf(const Seat& seat) const {
  if (seat.state == nullptr) return 1;
  if (seat.state->ready || seat.state->phase == Phase::kComplete) return 3;
  return seat.state->phase == Phase::kFailed ? 0 : 2;
}

// Of two that are as good, after a host came back: people have just begun to ask the younger one,
// or have long forgotten the older.
bool Roll::IsBetter(const Seat& one, const Seat& other) const {
  constexpr model::Millis kForgotten = 60000;
  if (GoesOn(one) != GoesOn(other)) return GoesOn(one);
  const auto awaited = [](const Seat& seat) { return seat.stays && !seat.live; };
  if (awaited(one) != awaited(other)) return awaited(other);
  if (WorthOf(one) != WorthOf(other)) return WorthOf(one) > WorthOf(other);
  const bool younger = BirthOf(*one.name) > BirthOf(*other.name);
  const model::Millis since = (younger ? one : other).allocation->since;
  return younger == (now_ - since >= kForgotten);
}

void Roll::ConvergeSlot(Part& part, size_t slot) {
  const std::vector<Seat*>& seats = part.slots[slot];
  // What is to stop does so wherever it is.
  std::string must = WantsStopped(part.service.name) ? std::string() : HostOfNeighbour(part, slot);
  if (must.empty() && !WantsStopped(part.service.name)) must = HostToMoveTo(part, slot);
  const Seat* best = nullptr;
  // It can't be made there.
  const auto refused = status_.refused.find(part.service.name);
  const std::set<std::string> avoid =
      refused != status_.refused.end() ? refused->second : std::set<std::string>();
  for (const Seat* seat : seats) {
    if (!IsCurrent(part, *seat)) {
      // There never was one.
      if (seat->state != nullptr && seat->state->refused) Remove(*seat);
      continue;
    }
    const bool done = seat->state != nullptr && seat->state->phase == Phase::kComplete;
    // What had come to its end need not run again elsewhere.
    if (!seat->stays && !done) continue;
    if (!must.empty() && must != seat->name->host) continue;
    if (best == nullptr || IsBetter(*seat, *best)) best = seat;
  }
  const bool elsewhere =
      best != nullptr && best->state != nullptr && best->state->refused && !part.service.global &&
      !avoid.contains(placement_.Choose(app_, part.service, avoid, must, NamesIn(part, slot)).host);
  if (best == nullptr || elsewhere) return Replace(part, slot, avoid, must);
  const bool refuses = best->state != nullptr && best->state->refused;
  if (refuses && best->state->failing) Fail(part, *best);
  Keep(part, *best);
  if (best->stays && !best->live) Wait(part, slot, "its host is lost, and may come back soon");
  if (GoesOn(*best) && best->allocation->hash != part.hash) {
    Wait(part, slot,
         absl::StrCat("runs what the store has lost, on ", best->name->host,
                      ": `kvctl up` says what is to run"));
  }
  // The best of an exclusive service waits until it is alone.
  const bool good = WorthOf(*best) == 3 || WantsStopped(part.service.name) ||
                    part.service.spec->BoolOf("x-exclusive");
  for (const Seat* seat : seats) {
    if (seat != best && good && !kMutantSecondOfSlotStays) Remove(*seat);
  }
}

void Roll::Replace(Part& part, size_t slot, const std::set<std::string>& avoid,
                   const std::string& must) {
  const std::vector<Seat*>& seats = part.slots[slot];
  if (WantsStopped(part.service.name)) {
    // Those of a former release would not be started again.
    for (const Seat* seat : seats) {
      if (!IsCurrent(part, *seat)) Remove(*seat);
    }
    return;
  }
  if (!no_host_.empty()) return Wait(part, slot, no_host_);
  if (const std::string unmet = Unmet(part); !unmet.empty()) return Wait(part, slot, unmet);
  const bool serving = std::any_of(seats.begin(), seats.end(), [](const Seat* seat) {
    return seat->live && seat->state != nullptr && seat->state->ready;
  });
  if (serving && view_.wanted->paused) return Wait(part, slot, "the roll-out is paused");
  const auto most = static_cast<size_t>(part.service.parallelism);
  if (serving && most > 0 && part.moving >= most) {
    return Wait(part, slot, "its turn comes when the one before it is ready");
  }
  // What serves nobody would only take up the room of its successor.
  for (const Seat* seat : seats) {
    if (HasFailed(*seat) && !IsCurrent(part, *seat)) Remove(*seat);
  }
  const std::string only = part.service.global ? part.hosts[slot] : must;
  Placement::Choice choice =
      placement_.Choose(app_, part.service, avoid, only, NamesIn(part, slot));
  const bool moved = !must.empty() && one_host_.empty() && part.service.beside.empty();
  if (moved && !choice.host.empty()) choice.reason = "somebody moved it there";
  if (choice.host.empty()) {
    if (!MakeWay(part, slot, only)) Wait(part, slot, choice.reason);
    return;
  }
  if (serving || part.service.stop_first) ++part.moving;
  if (part.service.stop_first && !IsFree(part, slot)) {
    for (const Seat* seat : seats) Remove(*seat);
    return Wait(part, slot, "the former container ends first");
  }
  for (const Seat* seat : seats) {
    if (seat->state != nullptr && seat->state->refused && IsCurrent(part, *seat)) Remove(*seat);
  }
  Place(part, slot, choice);
}

// Has less important containers removed, if that makes room.
bool Roll::MakeWay(const Part& part, size_t slot, const std::string& must) {
  const Way way = WayFor(cluster_, placement_, app_, part.service, must, NamesIn(part, slot));
  for (const model::ContainerName& name : way.leaving) {
    changes_.push_back({model::AllocationKey(name.host, name.id), std::nullopt});
    placement_.Remove(name);
  }
  if (way.host.empty()) return false;
  placement_.Add(way.host, app_, part.service);
  Wait(part, slot, absl::StrCat("less important containers make way on ", way.host));
  return true;
}

// Whether no container of the slot is left on a host that is there.
bool Roll::IsFree(const Part& part, size_t slot) const {
  const std::string seat = SeatName(app_, part.service.name, part.service.global ? 0 : slot + 1);
  for (const auto* const one : cluster_.ContainersOf(app_)) {
    const auto& [name, container] = *one;
    const bool same = container.allocation ? model::SeatOf(*container.allocation) == seat
                                           : container.state->seat == seat;
    if (!same || !IsLive(name.host)) continue;
    if (!part.service.global || name.host == part.hosts[slot]) return false;
  }
  return true;
}

void Roll::Place(Part& part, size_t slot, const Placement::Choice& choice) {
  const std::string& service = part.service.name;
  Allocation allocation{.app = app_,
                        .service = service,
                        .slot = part.service.global ? 0 : static_cast<int64_t>(slot) + 1,
                        .release = release_->number,
                        .hash = part.hash,
                        .since = now_,
                        .reason = choice.reason,
                        .spec = *part.service.spec,
                        .networks = part.networks,
                        .volumes = part.volumes};
  const std::string place = part.service.global ? choice.host : std::to_string(allocation.slot);
  // The revision grows with each change, so that no name comes a second time.
  const std::string id =
      absl::StrCat(app_, "-", service, "-", place, "-", absl::Hex(cluster_.revision()));
  placement_.Add(choice.host, app_, part.service);
  Write(choice.host, id, std::move(allocation));
  Wait(part, slot, absl::StrCat("begins on ", choice.host));
}

std::string Roll::Unmet(const Part& part) const {
  for (const Dependency& dependency : part.service.depends_on) {
    const auto found = parts_.find(dependency.service);
    if (found == parts_.end()) {
      if (!dependency.required) continue;
      return absl::StrCat("depends on ", dependency.service, ", which is not there");
    }
    const Part& other = found->second;
    const size_t all = other.slots.size();
    const bool met = dependency.until == Dependency::Until::kCompleted ? other.complete >= all
                     : dependency.until == Dependency::Until::kHealthy
                         ? other.ready + other.complete >= all
                         : other.running + other.complete >= all;
    if (met || (!dependency.required && !other.failure.empty())) continue;
    if (!other.failure.empty()) {
      return absl::StrCat("depends on ", dependency.service, ", which failed: ", other.failure);
    }
    return absl::StrCat("waits until ", dependency.service,
                        dependency.until == Dependency::Until::kCompleted ? " is done"
                        : dependency.until == Dependency::Until::kHealthy ? " is ready"
                                                                          : " has started");
  }
  return "";
}

std::string Roll::HostOfNeighbour(const Part& part, size_t slot) const {
  if (!one_host_.empty()) return one_host_;
  for (const std::string& other : part.service.beside) {
    const auto found = parts_.find(other);
    if (found == parts_.end() || found->second.slots.empty()) continue;
    const size_t same = std::min(slot, found->second.slots.size() - 1);
    for (const Seat* seat : found->second.slots[same]) {
      if (IsCurrent(found->second, *seat) && seat->stays) return seat->name->host;
    }
  }
  return "";
}

// Where somebody wants the slot's container to go. Once it was there it is free to go anywhere.
std::string Roll::HostToMoveTo(const Part& part, size_t slot) {
  const auto found = view_.wanted->moves.find(absl::StrCat(part.service.name, "/", slot + 1));
  if (found == view_.wanted->moves.end() || part.service.global) return "";
  const auto& [to, revision] = found->second;
  for (const Seat* seat : part.slots[slot]) {
    if (BirthOf(*seat->name) <= static_cast<uint64_t>(revision)) continue;
    const bool refused = seat->state != nullptr && seat->state->refused;
    const bool moves = seat->name->host == to && seat->stays && !refused;
    return moves && IsCurrent(part, *seat) ? to : "";
  }
  return placement_.Choose(app_, part.service, {}, to, NamesIn(part, slot)).host;
}

void Roll::Keep(const Part& part, const Seat& seat) {
  const bool stopped = WantsStopped(part.service.name);
  if (seat.allocation->stopped == stopped) return;
  Allocation changed = *seat.allocation;
  changed.stopped = stopped;
  Write(seat.name->host, seat.name->id, std::move(changed));
}

void Roll::Write(const std::string& host, const std::string& id, Allocation allocation) {
  allocation.host = host;
  allocation.id = id;
  std::string value = model::ToJson(allocation);
  std::string place = model::ToJson(model::PlaceOf(allocation));
  changes_.push_back(
      {model::AllocationKey(host, id), std::move(value), std::move(allocation), std::move(place)});
}

void Roll::Remove(const Seat& seat) {
  if (GoesOn(seat) && !RunsElsewhere(seat)) return;
  Change change{model::AllocationKey(seat.name->host, seat.name->id), std::nullopt};
  if (std::find(changes_.begin(), changes_.end(), change) == changes_.end()) {
    changes_.push_back(std::move(change));
  }
}

void Roll::Wait(const Part& part, size_t slot, const std::string& reason) {
  status_.waiting.push_back(
      {part.service.name, part.service.global ? 0 : static_cast<int64_t>(slot) + 1, reason});
}

void Roll::Judge() {
  using Step = Status::Step;
  if (view_.wanted->stopped) return SetStep(Step::kStopped, "");
  std::string failure;
  bool all = true;
  for (const auto& [name, part] : parts_) {
    if (failure.empty()) failure = part.failure;
    if (!WantsStopped(name)) all = all && part.ready + part.complete >= part.slots.size();
  }
  if (status_.step == Step::kUndoing && !all) status_.stuck = failure;
  const bool rolling = status_.step == Step::kRolling || status_.step == Step::kFailed ||
                       status_.step == Step::kStopped || status_.step == Step::kPaused;
  if (all && status_.waiting.empty()) {
    // Who refuses one today may have room for it tomorrow.
    status_.refused.clear();
    if (status_.step == Step::kUndoing) return SetStep(Step::kUndone, status_.message);
    if (!rolling) return;
    status_.good = status_.release;
    return SetStep(Step::kReady, "");
  }
  if (view_.wanted->paused && rolling) return SetStep(Step::kPaused, "");
  if (status_.step == Step::kStopped || status_.step == Step::kPaused) {
    return SetStep(Step::kRolling, "");
  }
  if (failure.empty() || !rolling) return;
  const bool back =
      status_.good != 0 && status_.good != status_.release && view_.releases.contains(status_.good);
  SetStep(back ? Step::kUndoing : Step::kFailed, failure);
}

}  // namespace keelson::schedule
