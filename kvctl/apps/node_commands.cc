// node ls, inspect, label, taint, cordon, uncordon, drain, rm: the hosts that run containers.
#include <functional>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "cluster/model/keys.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

std::string StatusOf(const model::HostView& host) {
  std::vector<std::string> parts = {host.live ? "ready" : "lost"};
  if (host.live && host.info && !host.info->engine) parts = {"no engine"};
  if (host.settings.drained) {
    parts.emplace_back("drained");
  } else if (host.settings.cordoned) {
    parts.emplace_back("cordoned");
  }
  return absl::StrJoin(parts, ", ");
}

std::map<std::string, int64_t> CountContainers(const model::ClusterView& view) {
  std::map<std::string, int64_t> counts;
  for (const auto& [name, container] : view.containers()) {
    if (container.allocation) ++counts[name.host];
  }
  return counts;
}

std::string LabelsText(const model::Settings& settings) {
  std::vector<std::string> labels;
  for (const auto& [name, value] : settings.labels) {
    labels.push_back(value.empty() ? name : absl::StrCat(name, "=", value));
  }
  for (const model::Taint& taint : settings.taints) labels.push_back("taint:" + taint.key);
  return absl::StrJoin(labels, " ");
}

std::string JsonOf(const std::string& name, const model::HostView& host, int64_t containers) {
  JsonObject object;
  object.Text("name", name)
      .Bool("live", host.live)
      .Text("status", StatusOf(host))
      .Int("containers", containers)
      .Raw("settings", model::ToJson(host.settings));
  if (host.info) object.Raw("info", model::ToJson(*host.info));
  return object.Done();
}

ExitCode RunNodeLs(Invocation& invocation) {
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return invocation.Report(view.status());
  auto counts = CountContainers(*view);
  Answer answer{
      .columns = {"NAME", "STATUS", "ADDRESS", "ENGINE", "CPUS", "MEMORY", "CONTAINERS", "LABELS"}};
  JsonArray array;
  for (const auto& [name, host] : view->hosts()) {
    const model::Host info = host.info.value_or(model::Host());
    answer.rows.push_back({name + (view->scheduler() == name ? " *" : ""), StatusOf(host),
                           info.address, info.engine ? info.engine->version : "-",
                           absl::StrCat(info.cpus), HumanBytes(info.memory),
                           absl::StrCat(counts[name]), LabelsText(host.settings)});
    absl::StrAppend(&answer.plain, name, "\n");
    array.Raw(JsonOf(name, host, counts[name]));
  }
  answer.json = JsonObject().Raw("nodes", array.Done()).Text("scheduler", view->scheduler()).Done();
  invocation.writer().Show(answer);
  TellAge(invocation);
  if (view->hosts().empty()) {
    invocation.err() << "No host has joined: `kvctl token create --role manager`, then there "
                        "`kvagent --join ENDPOINTS --token TOKEN`.\n";
  }
  return kOk;
}

absl::Status NoSuchNode(const std::string& name) {
  return client::WithOutcome(
      absl::NotFoundError(absl::StrCat("there is no host ", name, "; `kvctl node ls` lists them")),
      client::Outcome::kFailed);
}

ExitCode RunNodeInspect(Invocation& invocation) {
  const std::string& name = invocation.arguments()[0];
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return invocation.Report(view.status());
  const auto found = view->hosts().find(name);
  if (found == view->hosts().end()) return invocation.Report(NoSuchNode(name));
  auto counts = CountContainers(*view);
  invocation.writer().Show({.json = JsonOf(name, found->second, counts[name])});
  return kOk;
}

// Changes the settings of a host, whatever others change at the same time.
ExitCode Change(Invocation& invocation, const std::string& name,
                const std::function<void(model::Settings&)>& change) {
  const client::Kv kv = invocation.client().kv();
  const auto info = kv.Get(client::KeyRange::Key(model::InfoKey(name)), {.count_only = true});
  if (!info.ok()) return invocation.Report(info.status());
  if (info->count == 0) return invocation.Report(NoSuchNode(name));
  while (true) {
    const std::string key = model::SettingsKey(name);
    const auto stored = kv.Get(client::KeyRange::Key(key));
    if (!stored.ok()) return invocation.Report(stored.status());
    model::Settings settings;
    int64_t revision = 0;
    if (!stored->kvs.empty()) {
      settings = model::ReadSettings(stored->kvs[0].value);
      revision = stored->kvs[0].mod_revision;
    }
    change(settings);
    client::Txn txn;
    txn.If(client::Compare::ModRevision(key).Equals(revision))
        .Then(client::Op::Put(key, model::ToJson(settings)));
    const auto done = kv.Commit(txn);
    if (!done.ok()) return invocation.Report(done.status());
    if (done->succeeded) return kOk;
  }
}

ExitCode RunNodeLabel(Invocation& invocation) {
  const std::vector<std::string> words(invocation.arguments().begin() + 1,
                                       invocation.arguments().end());
  return Change(invocation, invocation.arguments()[0], [&words](model::Settings& settings) {
    for (const std::string& word : words) {
      if (word.ends_with("-")) {
        settings.labels.erase(word.substr(0, word.size() - 1));
        continue;
      }
      const size_t equals = word.find('=');
      settings.labels[word.substr(0, equals)] =
          equals == std::string::npos ? "" : word.substr(equals + 1);
    }
  });
}

ExitCode RunNodeTaint(Invocation& invocation) {
  const std::vector<std::string> words(invocation.arguments().begin() + 1,
                                       invocation.arguments().end());
  return Change(invocation, invocation.arguments()[0], [&words](model::Settings& settings) {
    for (const std::string& word : words) {
      const std::string key = word.substr(0, word.find_first_of("=-"));
      std::erase_if(settings.taints, [&key](const model::Taint& one) { return one.key == key; });
      if (word.ends_with("-")) continue;
      const size_t equals = word.find('=');
      settings.taints.push_back({key, equals == std::string::npos ? "" : word.substr(equals + 1)});
    }
  });
}

ExitCode RunNodeCordon(Invocation& invocation) {
  return Change(invocation, invocation.arguments()[0],
                [](model::Settings& settings) { settings.cordoned = true; });
}

ExitCode RunNodeUncordon(Invocation& invocation) {
  return Change(invocation, invocation.arguments()[0], [](model::Settings& settings) {
    settings.cordoned = false;
    settings.drained = false;
  });
}

// Until nothing is left there; what can't leave is told with its reason.
ExitCode FollowDrain(Invocation& invocation, const std::string& name) {
  constexpr absl::Duration kPause = absl::Milliseconds(300);
  constexpr int kPatience = 50;  // looks without a change
  Event interrupted;
  const Stop::Listener listener(invocation.stop(), [&interrupted] { interrupted.Set(); });
  std::string told;
  int unchanged = 0;
  while (true) {
    const auto view = ReadCluster(invocation.client());
    if (!view.ok()) return invocation.Report(view.status());
    std::vector<std::string> left;
    for (const auto& [container, one] : view->containers()) {
      if (container.host != name) continue;
      // A program that has done its work need not go.
      if (one.state && one.state->phase == model::Phase::kComplete) continue;
      left.push_back(one.allocation
                         ? absl::StrCat(one.allocation->app, "/", one.allocation->service)
                         : one.state->seat);
    }
    if (left.empty()) return kOk;
    std::string text = absl::StrCat("still there: ", absl::StrJoin(left, ", "));
    for (const auto& [app, one] : view->apps()) {
      for (const model::Waiting& waiting : one.status.value_or(model::Status()).waiting) {
        absl::StrAppend(&text, "\n  ", app, "/", waiting.service, ": ", waiting.reason);
      }
    }
    unchanged = text == told ? unchanged + 1 : 0;
    if (unchanged == 0) invocation.err() << text << "\n" << std::flush;
    told = text;
    if (unchanged == kPatience) {
      invocation.err() << "Nothing moves any more: what is left there stays until it can.\n";
      return kFailed;
    }
    if (interrupted.Wait(kPause)) {
      invocation.err() << "\nIt goes on without you: `kvctl node ls` shows how far it is.\n";
      return kOk;
    }
  }
}

ExitCode RunNodeDrain(Invocation& invocation) {
  const std::string& name = invocation.arguments()[0];
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return invocation.Report(view.status());
  const bool others =
      std::any_of(view->hosts().begin(), view->hosts().end(), [&name](const auto& host) {
        return host.first != name && host.second.live && !host.second.settings.drained &&
               !host.second.settings.cordoned;
      });
  if (!others && !invocation.flags().Bool("force")) {
    return invocation.Misused(absl::StrCat("no other host could take what runs on ", name,
                                           "; --force drains it all the same"));
  }
  const ExitCode code = Change(invocation, name, [](model::Settings& settings) {
    settings.cordoned = true;
    settings.drained = true;
  });
  if (code != kOk || !invocation.flags().Bool("wait")) return code;
  return FollowDrain(invocation, name);
}

ExitCode RunNodeRm(Invocation& invocation) {
  const std::string& name = invocation.arguments()[0];
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return invocation.Report(view.status());
  const auto found = view->hosts().find(name);
  if (found == view->hosts().end()) return invocation.Report(NoSuchNode(name));
  if (found->second.live && !invocation.flags().Bool("force")) {
    return invocation.Misused(absl::StrCat(name, " is there: `kvctl node drain ", name,
                                           " --wait`, end its kvagent, then remove it"));
  }
  client::Txn txn;
  for (const std::string& prefix :
       {absl::StrCat(model::kHosts, name, "/"), model::AllocationsPrefix(name)}) {
    txn.Then(client::Op::Delete(client::KeyRange::Prefix(prefix)));
  }
  txn.Then(client::Op::Delete(client::KeyRange::Key(model::SettingsKey(name))));
  for (const auto& [number, owner] : view->subnets()) {
    if (owner != name) continue;
    txn.Then(client::Op::Delete(client::KeyRange::Key(model::SubnetKey(number))));
  }
  const auto done = invocation.client().kv().Commit(txn);
  if (!done.ok()) return invocation.Report(done.status());
  // It may come back only with a new token.
  const absl::Status revoked = invocation.client().authority().Revoke(name);
  if (!revoked.ok() && !absl::IsNotFound(revoked)) return invocation.Report(revoked);
  invocation.out() << name << " is removed\n";
  return kOk;
}

std::vector<Command> LookCommands() {
  return {{.name = "node ls",
           .arguments = "",
           .summary = "List the hosts that run containers",
           .details = "The one with a star places the containers of all.\n",
           .examples = "  kvctl node ls\n",
           .default_output = OutputFormat::kTable,
           .run = RunNodeLs},
          {.name = "node inspect",
           .arguments = "NAME",
           .summary = "Print all that is known of a host",
           .details = "As JSON.\n",
           .examples = "  kvctl node inspect h1\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .default_output = OutputFormat::kJson,
           .run = RunNodeInspect},
          {.name = "node label",
           .arguments = "NAME KEY=VALUE...",
           .summary = "Label a host, for constraints like node.labels.disk == ssd",
           .details = "KEY- takes a label away.\n",
           .examples = "  kvctl node label h1 disk=ssd zone=a\n  kvctl node label h1 disk-\n",
           .min_arguments = 2,
           .max_arguments = -1,
           .run = RunNodeLabel},
          {.name = "node taint",
           .arguments = "NAME KEY...",
           .summary = "Keep containers off a host, but those that tolerate it (x-tolerations)",
           .details = "KEY- takes a taint away. What runs there stays.\n",
           .examples = "  kvctl node taint h1 gpu\n",
           .min_arguments = 2,
           .max_arguments = -1,
           .run = RunNodeTaint}};
}

std::vector<Command> MoveCommands() {
  return {
      {.name = "node cordon",
       .arguments = "NAME",
       .summary = "Give a host nothing new",
       .details = "What runs there stays.\n",
       .examples = "  kvctl node cordon h1\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunNodeCordon},
      {.name = "node uncordon",
       .arguments = "NAME",
       .summary = "Let a host have containers again, after cordon or drain",
       .details = "Nothing moves there by itself.\n",
       .examples = "  kvctl node uncordon h1\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunNodeUncordon},
      {.name = "node drain",
       .arguments = "NAME",
       .summary = "Move what runs on a host to others",
       .details =
           "Each container goes once its successor is ready. What has its data there stays, with "
           "the reason; then --wait exits with 1.\n",
       .examples = "  kvctl node drain h1 --wait\n",
       .flags = {{.name = "wait", .help = "until nothing is left there", .fallback = "false"},
                 {.name = "force", .help = "although no other host is left", .fallback = "false"}},
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunNodeDrain},
      {.name = "node rm",
       .arguments = "NAME",
       .summary = "Forget a host that is gone, and refuse its certificate",
       .details = "With a new token it may join again.\n",
       .examples = "  kvctl node rm h1\n",
       .flags = {{.name = "force", .help = "although it is there", .fallback = "false"}},
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunNodeRm}};
}

}  // namespace

std::vector<Command> NodeCommands() {
  std::vector<Command> all = LookCommands();
  for (Command& command : MoveCommands()) all.push_back(std::move(command));
  return all;
}

}  // namespace keelson::kvctl
