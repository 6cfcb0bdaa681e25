#include "cluster/events/outage_reporter.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/events/alerts.h"
#include "cluster/events/webhook_body.h"
#include "cluster/model/codec.h"

namespace keelson::events {
namespace {

// An election, or the restart of a member or of the scheduler leader, ends sooner.
constexpr absl::Duration kOutageGrace = absl::Seconds(45);
constexpr absl::Duration kWitnessGrace = absl::Minutes(5);
constexpr absl::Duration kHealthyBeforeEnd = absl::Seconds(15);
constexpr model::Millis kRetryOutageFor = 86'400'000;
constexpr model::Millis kRetryAfterRemovalFor = 600'000;
constexpr size_t kMaxOutageEvents = 32;
constexpr int kWitnesses = 2;
constexpr int kMaxMemberHosts = 7;

std::optional<status::Problem> FindOutage(const model::ClusterView& view, model::Millis now,
                                          const status::Observations& observed) {
  using status::Kind;
  if (!observed.no_quorum && !observed.store_full && view.scheduler()) return std::nullopt;
  const status::Problems problems = status::ProblemsOf(view, now, observed);
  for (const Kind kind : {Kind::kNoQuorum, Kind::kStoreFull, Kind::kNoScheduler}) {
    const auto found = std::ranges::find(problems, kind, &status::Problem::kind);
    if (found != problems.end()) return *found;
  }
  return std::nullopt;
}

bool RunsMember(const StoreProbe& probe, const std::string& host, const std::string& address) {
  return std::ranges::any_of(probe.members, [&](const StoreProbe::Member& member) {
    return member.listed.name == host ||
           absl::StrContains(absl::StrJoin(member.listed.client_urls, ","),
                             absl::StrCat("/", address, ":"));
  });
}

// Whether `name` is one of the first `count` live hosts that run no member of `probe`.
bool IsAmongFirstHosts(const model::ClusterView& view, const StoreProbe& probe,
                       const std::string& name, int count) {
  for (const auto& [other, host] : view.hosts()) {
    if (!host.live || !host.info || RunsMember(probe, other, host.info->address)) continue;
    if (other == name) return true;
    if (--count == 0) break;
  }
  return false;
}

bool SchedulerReportsOutages(const model::ClusterView& view) {
  const auto host = view.hosts().find(view.scheduler().value_or(""));
  return host != view.hosts().end() && host->second.info &&
         host->second.info->features.contains(model::kAlertsFeature);
}

model::StoredEvent EndOfOutage(const model::StoredEvent& alert, const std::string& why = "") {
  return {.subject = alert.subject,
          .what = "the alert has ended",
          .why = why,
          .alert = alert.alert,
          .resolved = true};
}

bool OwesLastEvent(const OutageState& state, model::Millis now) {
  if (state.events.empty()) return false;
  const model::Millis last = state.events.back().time;
  return now - last < kRetryAfterRemovalFor &&
         std::ranges::any_of(state.delivered,
                             [last](const auto& one) { return one.second < last; });
}

}  // namespace

void Describe(model::Fields<OutageState>& field) {
  field("is_witness", &OutageState::is_witness);
  field("events", &OutageState::events);
  field("open", &OutageState::open);
  field("delivered", &OutageState::delivered);
}

OutageReporter::OutageReporter(const agent::Host::Parts& parts, agent::Host& host, Options options)
    : client_(parts.client),
      loop_(parts.client),
      host_(host),
      options_(std::move(options)),
      file_(loop_, parts.workers, parts.disk,
            {.path = options_.data_directory + "/outages.json",
             .encode = [this] { return model::EncodeText(state_); },
             .failed =
                 [this](const absl::Status& error) {
                   options_.log.Warn("can't save the alerts of outages", error);
                 }}),
      // A host that the store refuses was removed. It ends its alerts, and forgets the URLs.
      urls_(parts, {options_.run_directory, options_.is_manager, options_.open,
                    [this] {
                      return is_sender() && (host_.observations().failed_reads.empty() ||
                                             OwesLastEvent(state_, options_.now()));
                    },
                    options_.log}) {}

void OutageReporter::Start() {
  state_ = model::DecodeText<OutageState>(file_.Read().value_or("")).value_or(OutageState());
  since_ = loop_.Now();
  host_.SetFeature(model::kAlertsFeature, absl::OkStatus());
  if (!state_.events.empty()) Publish();
  urls_.Start();
  scope_.Spawn(RunStoreProbes(
      client_, host_.cache().view(), options_.name,
      [this] { return is_sender() || MayBecomeWitness(); }, options_.read_page,
      [this](const StoreProbe& probe) { OnProbe(probe); }));
}

bool OutageReporter::MayBecomeWitness() const {
  return IsAmongFirstHosts(host_.cache().view(), {}, options_.name, kMaxMemberHosts + kWitnesses);
}

void OutageReporter::OnProbe(const StoreProbe& probe) {
  host_.SetObservations(ObservationsOf(probe, options_.name, host_.observations(), options_.now()));
  const status::Observations& observed = host_.observations();
  if (observed.no_quorum || (probe.read.ok() && host_.cache().is_complete())) {
    const auto problem = FindOutage(host_.cache().view(), options_.now(), observed);
    const auto kind = problem ? std::optional(problem->kind) : std::nullopt;
    if (std::exchange(outage_, kind) != kind) since_ = loop_.Now();
    if (problem) {
      OnOutage(*problem, probe);
    } else {
      OnHealthy(probe);
    }
  } else {
    since_ = loop_.Now();  // The store has responded, so a later failure gets a new grace period.
  }
  if (!observed.failed_reads.empty()) {
    for (const auto& [kind, alert] : std::exchange(state_.open, {}))
      Record(EndOfOutage(alert, "the store responds, but no longer accepts " + options_.name));
  }
  StartDeliveries();
}

void OutageReporter::OnOutage(const status::Problem& problem, const StoreProbe& probe) {
  // Only a store with a quorum shows the other outages.
  if (problem.kind != status::Kind::kNoQuorum && loop_.Now() - since_ >= kHealthyBeforeEnd) {
    if (const auto ended = state_.open.extract(status::InfoOf(status::Kind::kNoQuorum).name))
      Record(EndOfOutage(ended.mapped()));
  }
  if (!is_sender() || state_.open.contains(status::InfoOf(problem.kind).name)) return;
  // Leases still expire in a full store, so its scheduler leader is alive, and one message
  // suffices.
  if (problem.kind == status::Kind::kStoreFull && !host_.is_scheduler_leader() &&
      SchedulerReportsOutages(host_.cache().view()))
    return;
  // A member that responds usually has a manager beside it.
  const bool is_first = options_.is_manager || probe.CountResponses() == 0 ||
                        problem.kind == status::Kind::kNoScheduler;
  if (loop_.Now() - since_ < (is_first ? kOutageGrace : kWitnessGrace)) return;

  model::StoredEvent alert = AlertOf(problem, options_.now());
  absl::StrAppend(&alert.subject, ", as seen from ", options_.name);
  if (!probe.read.ok() && probe.CountResponses() == 0) alert.what = "cannot be reached";
  state_.open[alert.alert] = alert;
  Record(std::move(alert));
}

void OutageReporter::OnHealthy(const StoreProbe& probe) {
  if (!state_.open.empty()) {
    if (loop_.Now() - since_ < kHealthyBeforeEnd) return;
    for (const auto& [kind, alert] : std::exchange(state_.open, {})) Record(EndOfOutage(alert));
    return;
  }
  // A witness resigns only after its last delivery.
  StartDeliveries();
  if (options_.is_manager || !busy_.empty()) return;
  const bool is_witness = IsAmongFirstHosts(host_.cache().view(), probe, options_.name, kWitnesses);
  if (std::exchange(state_.is_witness, is_witness) != is_witness) file_.MarkChanged();
}

void OutageReporter::Record(model::StoredEvent event) {
  std::vector<model::StoredEvent>& events = state_.events;
  event.time = std::max(options_.now(), events.empty() ? 0 : events.back().time + 1);
  options_.log.Warn(event.resolved ? "the outage has ended" : "reporting an outage",
                    JsonObject().Text("alert", event.alert).SomeText("why", event.why));
  events.push_back(std::move(event));
  if (events.size() > kMaxOutageEvents) events.erase(events.begin());
  file_.MarkChanged();
  Publish();
}

void OutageReporter::Publish() {
  host_.publisher().Set(model::KeyFor<model::OutageReport>({.scope = options_.name}),
                        model::EncodeText(model::OutageReport{state_.events}));
}

void OutageReporter::StartDeliveries() {
  // A new webhook gets the open alerts, but not those that have ended.
  model::Millis start = state_.events.empty() ? 0 : state_.events.back().time;
  for (const auto& [kind, alert] : state_.open) start = std::min(start, alert.time - 1);
  for (const auto& [name, receiver] : urls_.receivers()) {
    if (state_.delivered.try_emplace(name, start).second) file_.MarkChanged();
    const model::Millis after = std::max(state_.delivered[name], options_.now() - kRetryOutageFor);
    const auto next = std::ranges::upper_bound(state_.events, after, {}, &model::StoredEvent::time);
    if (next != state_.events.end() && busy_.insert(name).second)
      scope_.Spawn(Deliver(name, *next));
  }
}

agent::Background OutageReporter::Deliver(std::string webhook, model::StoredEvent event) {
  const Receiver receiver = urls_.receivers().at(webhook);
  const std::string id =
      absl::StrCat(model::EventStamp(event.time), "-", event.alert, "/", event.subject);
  KEELSON_AWAIT_RESULT(sent,
                       options_.send(receiver, WebhookBody(receiver.webhook.type, id, event)));
  if (!sent.ok())
    options_.log.Warn("can't send an alert", sent.status(), JsonObject().Text("webhook", webhook));
  if (sent.ok() || absl::IsInvalidArgument(sent.status())) {
    state_.delivered[webhook] = event.time;
    file_.MarkChanged();
  } else {
    KEELSON_AWAIT(loop_.Sleep(absl::Seconds(30)));
  }
  busy_.erase(webhook);
}

}  // namespace keelson::events
