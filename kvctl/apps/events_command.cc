// events: what happens to the containers of the cluster, as it happens.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/keys.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

struct Happening {
  std::string subject = {};  // "shop/web/1 on h2", "host h3" or "application shop"
  std::string what = {};
  std::string why = {};
};

std::string HostText(bool live) { return live ? "is there" : "is lost"; }

// What `key` says now, in a few words; no `what`: nothing that matters.
Happening Describe(const model::ClusterView& view, const std::string& key) {
  if (const auto host = model::PartsOf(key, model::kHosts); host.size() >= 2) {
    if (host[1] == "live") {
      const auto found = view.hosts().find(host[0]);
      return {"host " + host[0], HostText(found != view.hosts().end() && found->second.live)};
    }
    if (host.size() != 3) return {};
    const auto found = view.containers().find({host[0], host[2]});
    const std::string subject = absl::StrCat(host[2], " on ", host[0]);
    if (found == view.containers().end() || !found->second.state) return {subject, "is gone"};
    const model::State& state = *found->second.state;
    return {absl::StrCat(state.seat, " on ", host[0]),
            state.ready ? "ready" : model::PhaseName(state.phase), state.message};
  }
  const auto app = model::PartsOf(key, model::kApps);
  if (app.size() != 2 || app[1] != "status") return {};
  const auto found = view.apps().find(app[0]);
  if (found == view.apps().end() || !found->second.status) {
    return {"application " + app[0], "is gone"};
  }
  const model::Status& status = *found->second.status;
  return {absl::StrCat("application ", app[0], ", release ", status.release),
          model::StepName(status.step), status.message};
}

bool Concerns(const std::string& app, const std::string& key, const std::string& subject) {
  return app.empty() || subject.starts_with(app + "/") || subject.starts_with(app + "-") ||
         model::PartsOf(key, model::kApps) == std::vector<std::string>{app, "status"};
}

void Print(const Invocation& invocation, const Happening& one) {
  const std::string time =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::Now(), absl::UTCTimeZone());
  if (invocation.flags().String("output") == "json") {
    invocation.out() << JsonObject()
                            .Text("time", time)
                            .Text("subject", one.subject)
                            .Text("what", one.what)
                            .SomeText("why", one.why)
                            .Done()
                     << "\n"
                     << std::flush;
    return;
  }
  invocation.out() << time << "  " << one.subject << ": " << one.what
                   << (one.why.empty() ? "" : ", " + one.why) << "\n"
                   << std::flush;
}

ExitCode RunEvents(Invocation& invocation) {
  const std::string& app = invocation.flags().String("project-name");
  std::vector<client::WatchTarget> targets;
  // Who has rights to one application alone may watch no others.
  const std::string apps = app.empty() ? model::kApps : absl::StrCat(model::kApps, app, "/");
  for (const std::string& prefix : {std::string(model::kHosts), apps}) {
    targets.push_back({.range = client::KeyRange::Prefix(prefix)});
  }
  const auto watcher = invocation.client().Watch(std::move(targets), {.initial_state = true});
  const Stop::Listener listener(invocation.stop(), [&watcher] { watcher->Cancel(); });
  model::ClusterView view;
  std::map<std::string, std::string> told;  // by key
  while (true) {
    const auto batch = watcher->Next();
    if (absl::IsCancelled(batch.status())) return kOk;
    if (absl::IsPermissionDenied(batch.status()) && app.empty()) {
      invocation.err() << "kvctl: you may not see all applications: -p NAME for one of yours\n";
      return kFailed;
    }
    if (!batch.ok()) return invocation.Report(batch.status());
    if (batch->kind == client::WatchBatch::Kind::kResyncBegin) view.ForgetRevisions();
    for (const client::WatchEvent& event : batch->events) {
      const bool put = event.type == client::WatchEvent::Type::kPut;
      view.Apply(event.kv.key, put ? &event.kv.value : nullptr, event.kv.mod_revision);
      const Happening one = Describe(view, event.kv.key);
      const std::string text = absl::StrCat(one.what, one.why);
      // The state at the beginning is no event.
      if (std::exchange(told[event.kv.key], text) == text || one.what.empty()) continue;
      if (batch->kind != client::WatchBatch::Kind::kChanges) continue;
      if (Concerns(app, event.kv.key, one.subject)) Print(invocation, one);
    }
  }
}

}  // namespace

std::vector<Command> EventsCommands() {
  return {{.name = "events",
           .arguments = "",
           .summary = "Tell what happens to containers, applications and hosts, until Ctrl-C",
           .details = "Of all applications, or of -p NAME.\n",
           .examples = "  kvctl events\n  kvctl events -p shop -o json\n",
           .flags = {{.name = "project-name",
                      .kind = FlagSpec::Kind::kString,
                      .value_name = "NAME",
                      .help = "only of this application",
                      .short_name = "p"}},
           .run = RunEvents}};
}

}  // namespace keelson::kvctl
