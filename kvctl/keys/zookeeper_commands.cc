// zk ls, get, stat, tree and watch.
#include <algorithm>
#include <array>
#include <map>
#include <ostream>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "base/try.h"
#include "client/keelson/range_reader.h"
#include "kvctl/cli/command.h"
#include "kvctl/keys/znodes.h"
#include "kvctl/output/text.h"
#include "proto/keelson/zookeeper_keys.h"

namespace keelson::kvctl {
namespace {

using ShowZnode =
    absl::FunctionRef<absl::StatusOr<Answer>(const std::string& path, const ZnodeAt& node)>;

ExitCode WithZnode(Invocation& invocation, ShowZnode show) {
  KVCTL_PARSE_VALUE(
      invocation, path,
      ReadZnodePath(invocation.arguments().empty() ? "/" : invocation.arguments()[0]));
  KVCTL_TRY_VALUE(invocation, node, GetZnode(invocation.client().kv(), path));
  if (!node.has_value()) {
    const auto root = GetZnode(invocation.client().kv(), "/");
    invocation.err() << "kvctl: there is no znode " << Quoted(path)
                     << (root.ok() && !root->has_value()
                             ? "; the tree is created when the first client connects to "
                               "--listen-zookeeper-urls\n"
                             : "\n");
    return kNotFound;
  }
  KVCTL_TRY_VALUE(invocation, answer, show(path, *node));
  invocation.writer().Show(answer);
  return kOk;
}

ExitCode RunZkList(Invocation& invocation) {
  return WithZnode(
      invocation, [&](const std::string& path, const ZnodeAt& node) -> absl::StatusOr<Answer> {
        KEELSON_TRY_VALUE(names, ListChildren(invocation.client().kv(), path, node.revision));
        Answer answer{.columns = {"NAME"}};
        JsonArray children;
        for (const std::string& name : names) {
          absl::StrAppend(&answer.plain, name, "\n");
          answer.rows.push_back({name});
          children.Raw(JsonString(name));
        }
        answer.json = JsonObject().Text("path", path).Raw("children", children.Done()).Done();
        return answer;
      });
}

ExitCode RunZkGet(Invocation& invocation) {
  return WithZnode(
      invocation, [&](const std::string& path, const ZnodeAt& node) -> absl::StatusOr<Answer> {
        const auto key = client::KeyRange::Key(zookeeper_keys::DataKey(path));
        KEELSON_TRY_VALUE(found, invocation.client().kv().Get(key, {.revision = node.revision}));
        const std::string data = found.kvs.empty() ? "" : found.kvs[0].value;
        JsonObject json;
        json.Text("path", path).Raw("data", node.znode.null_data() ? "null" : JsonBase64(data));
        return Answer{.plain = (invocation.flags().Bool("hex") ? HexBytes(data) : data) + "\n",
                      .json = json.Raw("stat", StatAnswer(path, node.znode).json).Done()};
      });
}

ExitCode RunZkStat(Invocation& invocation) {
  return WithZnode(invocation, [](const std::string& path, const ZnodeAt& node) {
    return StatAnswer(path, node.znode);
  });
}

// The paths of the nodes below one node, by the path of their parent.
using ZnodeChildren = std::map<std::string, std::vector<std::string>>;

absl::StatusOr<ZnodeChildren> ReadSubtree(const client::Kv& kv, const std::string& path,
                                          int64_t revision) {
  const std::string prefix = zookeeper_keys::DataKey(path) + (path == "/" ? "" : "/");
  client::RangeReader reader(kv, client::KeyRange::Prefix(prefix).After(prefix),
                             {.revision = revision, .keys_only = true});
  ZnodeChildren children;
  while (true) {
    KEELSON_TRY_VALUE(page, reader.Next());
    if (page.empty()) return children;
    for (const client::KeyValue& pair : page) {
      const std::string child = pair.key.substr(zookeeper_keys::kData.size());
      children[child.substr(0, std::max<size_t>(child.rfind('/'), 1))].push_back(child);
    }
  }
}

// `max_depth` 0 means all levels.
Answer DrawSubtree(const ZnodeChildren& children, const std::string& root, int64_t max_depth) {
  struct Line {
    std::string path;
    std::string lead;    // before the name
    std::string indent;  // before the leads of its children
    int64_t depth = 0;
  };
  Answer answer{.columns = {"PATH"}};
  JsonArray paths;
  for (std::vector<Line> stack = {{root, "", "", 0}}; !stack.empty();) {
    const Line line = std::move(stack.back());
    stack.pop_back();
    absl::StrAppend(&answer.plain, line.lead,
                    line.depth == 0 ? root : line.path.substr(line.path.rfind('/') + 1), "\n");
    answer.rows.push_back({line.path});
    paths.Raw(JsonString(line.path));
    const auto below = children.find(line.path);
    if (below == children.end() || (max_depth > 0 && line.depth == max_depth)) continue;
    for (auto child = below->second.rbegin(); child != below->second.rend(); ++child) {
      const bool is_last = child == below->second.rbegin();
      stack.push_back({*child, line.indent + (is_last ? "└── " : "├── "),
                       line.indent + (is_last ? "    " : "│   "), line.depth + 1});
    }
  }
  answer.json = JsonObject().Raw("paths", paths.Done()).Done();
  return answer;
}

ExitCode RunZkTree(Invocation& invocation) {
  return WithZnode(
      invocation, [&](const std::string& path, const ZnodeAt& node) -> absl::StatusOr<Answer> {
        KEELSON_TRY_VALUE(children, ReadSubtree(invocation.client().kv(), path, node.revision));
        return DrawSubtree(children, path, invocation.flags().Int("depth"));
      });
}

// Returns nothing if a ZooKeeper client with the same watch would get no event.
absl::StatusOr<std::optional<Answer>> DescribeZnodeChange(const client::WatchEvent& event,
                                                          const std::string& root, bool recursive) {
  constexpr std::array kNames = {"", "NodeCreated", "NodeDeleted", "NodeDataChanged",
                                 "NodeChildrenChanged"};
  if (event.kv.key.find('\0') == std::string::npos) return std::nullopt;
  const std::string path = zookeeper_keys::PathOfStatKey(event.kv.key);
  if (path != root && !(recursive && (root == "/" || path.starts_with(root + "/"))))
    return std::nullopt;
  KEELSON_TRY_VALUE(before, ParseZnode(event.prev_kv.value_or(client::KeyValue())));
  KEELSON_TRY_VALUE(after, ParseZnode(event.kv));
  const bool is_deleted = event.type == client::WatchEvent::Type::kDelete;
  const auto type = zookeeper_keys::EventOf(event.kv.version == 1 ? nullptr : &before,
                                            is_deleted ? nullptr : &after);
  if (!type || (recursive && type == zookeeper_keys::EventType::kChildrenChanged))
    return std::nullopt;
  const char* const name = kNames[static_cast<size_t>(*type)];
  return Answer{.plain = absl::StrCat(name, " ", path, "\n"),
                .json = JsonObject()
                            .Text("type", name)
                            .Text("path", path)
                            .Int("zxid", event.kv.mod_revision)
                            .Done()};
}

// One range keeps the order of the events. It begins at the node's own record, and a recursive one
// goes on over the records of some siblings to those of all descendants.
client::KeyRange RecordsToWatch(const std::string& path, bool recursive) {
  const std::string own = zookeeper_keys::StatKey(path);
  if (!recursive) return client::KeyRange::Key(own);
  return client::KeyRange::Between(
      own, zookeeper_keys::Joined(zookeeper_keys::kStat, path == "/" ? "" : path) + '0');
}

ExitCode RunZkWatch(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  KVCTL_PARSE_VALUE(invocation, path, ReadZnodePath(invocation.arguments()[0]));
  const bool recursive = flags.Bool("recursive");
  const auto watcher = invocation.client().Watch(
      {client::WatchTarget{RecordsToWatch(path, recursive), flags.Int("rev")}}, {.prev_kv = true});
  const auto ready = watcher->WaitReady(flags.Duration("command-timeout"));
  if (!ready.ok())
    return invocation.Report(client::WithOutcome(ready.status(), client::Outcome::kFailed));
  for (int64_t shown = 0; invocation.out().good();) {
    KVCTL_TRY_VALUE(invocation, batch, watcher->Next());
    for (const client::WatchEvent& event : batch.events) {
      KVCTL_TRY_VALUE(invocation, answer, DescribeZnodeChange(event, path, recursive));
      if (!answer.has_value()) continue;
      invocation.writer().Show(*answer);
      invocation.out().flush();
      if (++shown == flags.Int("events")) return kOk;
    }
  }
  return kOk;
}

Command ZkReadCommand(const char* verb, const char* summary, const char* examples,
                      ExitCode (*run)(Invocation&)) {
  const bool lists = run == RunZkList || run == RunZkTree;
  return {
      .name = absl::StrCat("zk ", verb),
      .arguments = lists ? "[PATH]" : "PATH",
      .summary = summary,
      .details =
          R"(The command reads ZooKeeper's tree through the client port. It needs the permission to read the keys
below /zookeeper/, and ZooKeeper's ACLs do not apply. It exits with 3 if the znode does not exist.
)",
      .examples = examples,
      .min_arguments = lists ? 0 : 1,
      .max_arguments = 1,
      .run = run};
}

Command ZkWatchCommand() {
  return {
      .name = "zk watch",
      .arguments = "PATH",
      .summary = "Print the events of a znode as they happen",
      .details =
          R"(Each line has the type of the event and the path, as a persistent watch of ZooKeeper reports them.
The znode need not exist. If a member fails, the watch goes on at another one and misses no event.
)",
      .examples = R"(  kvctl zk watch /controller
  kvctl zk watch /brokers --recursive -o json     the node and all nodes below it
  kvctl zk watch /controller --events 1           wait for the next event
)",
      .flags = {{.name = "recursive",
                 .help = "also watch all nodes below PATH",
                 .fallback = "false"},
                {.name = "rev",
                 .kind = FlagSpec::Kind::kInt,
                 .value_name = "N",
                 .help = "from zxid N on, in decimal"},
                {.name = "events",
                 .kind = FlagSpec::Kind::kInt,
                 .value_name = "N",
                 .help = "end after N events"}},
      .min_arguments = 1,
      .max_arguments = 1,
      .run = RunZkWatch};
}

}  // namespace

std::vector<Command> ZooKeeperCommands() {
  Command tree = ZkReadCommand("tree", "Show the znodes below a path as a tree",
                               "  kvctl zk tree\n  kvctl zk tree /brokers --depth 2\n", RunZkTree);
  tree.flags = {
      {.name = "depth", .kind = FlagSpec::Kind::kInt, .value_name = "N", .help = "N levels only"}};
  return {
      ZkReadCommand("ls", "List the children of a znode",
                    "  kvctl zk ls /\n  kvctl zk ls /brokers/ids -o json\n", RunZkList),
      ZkReadCommand("get", "Print the data of a znode", "  kvctl zk get /controller\n", RunZkGet),
      ZkReadCommand("stat", "Print the zxids, versions, owner and ACL of a znode",
                    "  kvctl zk stat /controller\n", RunZkStat),
      std::move(tree), ZkWatchCommand()};
}

}  // namespace keelson::kvctl
