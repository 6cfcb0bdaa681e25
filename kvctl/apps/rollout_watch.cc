#include "kvctl/apps/rollout_watch.h"

#include <algorithm>
#include <map>
#include <memory>
#include <ostream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/schedule.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/seats.h"

namespace keelson::kvctl {
namespace {

using model::Status;

// Tells each change of a service once, as a line.
class Storyteller {
 public:
  Storyteller(std::ostream& out, const std::string& app) : out_(out), app_(app) {}

  void Tell(const model::ClusterView& view) {
    std::map<std::string, std::string> now;
    for (const auto& [name, container] : view.containers()) {
      if (!container.allocation || container.allocation->app != app_ || !container.state) continue;
      const model::State& state = *container.state;
      std::string text = state.ready ? "ready" : model::PhaseName(state.phase);
      if (!state.message.empty()) absl::StrAppend(&text, ": ", state.message);
      const model::Allocation& allocation = *container.allocation;
      const std::string seat = allocation.slot == 0
                                   ? allocation.service
                                   : absl::StrCat(allocation.service, " ", allocation.slot);
      now[absl::StrCat(seat, " on ", name.host)] = text;
    }
    const auto app = view.apps().find(app_);
    if (app != view.apps().end() && app->second.status) {
      for (const model::Waiting& waiting : app->second.status->waiting) {
        now[waiting.service + " "] = waiting.reason;
      }
    }
    // What is well from the beginning is no news.
    const bool first = std::exchange(first_, false);
    for (const auto& [what, text] : now) {
      std::string& told = told_[what];
      const bool well = text == "ready" || text == "complete";
      if (told != text && !(first && well))
        out_ << "  " << what << (what.back() == ' ' ? "" : "  ") << text << "\n";
      told = text;
    }
    out_.flush();
  }

 private:
  std::ostream& out_;
  const std::string& app_;
  std::map<std::string, std::string> told_;
  bool first_ = true;
};

// Shows what a container said before it failed: it may be gone soon.
class LastWords {
 public:
  LastWords(Invocation& invocation, int64_t release) : invocation_(invocation), release_(release) {}

  void Tell(const model::ClusterView& view, const std::string& app) {
    for (const RunningSeat& seat : SeatsOf(view, app, {})) {
      const model::ContainerView& container = view.containers().at({seat.host.name, seat.id});
      const bool failed =
          container.state->failing || container.state->phase == model::Phase::kFailed;
      if (!failed || seat.host_is_lost || container.allocation->release != release_) continue;
      if (told_.insert(seat.container).second) Print(seat);
    }
  }

 private:
  void Print(const RunningSeat& seat) {
    constexpr api::LogOptions kLast{.tail = 10};
    if (hosts_ == nullptr) {
      const auto tls = TlsToHosts(invocation_);
      if (!tls.ok()) return;
      hosts_ = std::make_unique<api::HostClient>(*tls);
    }
    if (!hosts_->Reach(seat.host, absl::Seconds(1)).ok()) return;
    // What can't be shown is no failure: the reason stands beside it.
    (void)hosts_->Logs(seat.host, seat.container, kLast, [this, &seat](const api::LogEntry& entry) {
      invocation_.err() << "    " << seat.name << " | " << entry.text << "\n";
      return true;
    });
  }

  Invocation& invocation_;
  const int64_t release_;
  std::unique_ptr<api::HostClient> hosts_;
  std::set<std::string> told_;  // containers
};

// Whether whoever places containers has not come round to the application yet.
bool IsBehind(const model::ClusterView& view, const std::string& app) {
  for (const schedule::Change& change : schedule::Schedule(view, MillisNow())) {
    const auto allocation = model::PartsOf(change.key, model::kAllocations);
    if (allocation.size() == 2 && allocation[1].starts_with(app + "-")) return true;
    if (change.key == model::StatusKey(app)) return true;
  }
  return false;
}

// Looks again after each pause; `done` says when it is over, and with what.
template <typename Done>
ExitCode Follow(Invocation& invocation, const std::string& app, Done done) {
  constexpr absl::Duration kPause = absl::Milliseconds(200);
  Event interrupted;
  const Stop::Listener listener(invocation.stop(), [&interrupted] { interrupted.Set(); });
  Storyteller story(invocation.err(), app);
  ClusterReader cluster(invocation.client(), app);
  ExitCode code = kOk;
  while (true) {
    const auto view = cluster.Read();
    if (!view.ok()) return invocation.Report(view.status());
    story.Tell(*view);
    if (done(*view, &code)) return code;
    if (interrupted.Wait(kPause)) {
      invocation.err() << "\nIt goes on without you: `kvctl ps -p " << app
                       << "` shows how far it is.\n";
      return kOk;
    }
  }
}

}  // namespace

ExitCode FollowRollout(Invocation& invocation, const std::string& app,
                       const model::Wanted& wanted) {
  LastWords last_words(invocation, wanted.release);
  return Follow(invocation, app, [&](const model::ClusterView& view, ExitCode* code) {
    last_words.Tell(view, app);
    const auto found = view.apps().find(app);
    if (found == view.apps().end() || !found->second.status) return false;
    const Status& status = *found->second.status;
    if (status.release > wanted.release || status.attempt > wanted.attempt) return true;
    if (status.release != wanted.release || status.attempt != wanted.attempt) return false;
    if (IsBehind(view, app)) return false;
    switch (status.step) {
      case Status::Step::kReady:
      case Status::Step::kStopped:
      case Status::Step::kPaused:
        return true;
      case Status::Step::kFailed:
        invocation.err() << app << " failed: " << status.message << "\n";
        *code = kFailed;
        return true;
      case Status::Step::kUndone:
        invocation.err() << app << " failed, and release " << status.good
                         << " runs again: " << status.message << "\n";
        *code = kFailed;
        return true;
      case Status::Step::kUndoing:
        if (status.stuck.empty()) return false;
        invocation.err() << app << " failed: " << status.message << "\n"
                         << "Release " << status.good
                         << ", which ran before, does not run either: " << status.stuck << "\n";
        *code = kFailed;
        return true;
      default:
        return false;
    }
  });
}

ExitCode FollowRemoval(Invocation& invocation, const std::string& app) {
  return Follow(invocation, app, [&](const model::ClusterView& view, ExitCode*) {
    if (view.apps().contains(app)) return false;
    const auto containers = view.ContainersOf(app);
    return std::none_of(containers.begin(), containers.end(), [&view](const auto* one) {
      const auto host = view.hosts().find(one->first.host);
      return one->second.state && host != view.hosts().end() && host->second.live;
    });
  });
}

}  // namespace keelson::kvctl
