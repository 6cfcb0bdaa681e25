#include "server/zookeeper/reads.h"

#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/view.h"
#include "proto/keelson/zookeeper_keys.h"

namespace keelson::server::zookeeper {
namespace {

constexpr storage::SliceBudget kOnLoop{.max_keys = 512, .max_bytes = 256 << 10, .max_micros = 1000};
constexpr size_t kOperationsOnLoop = 64;

std::string_view RootIfEmpty(std::string_view path) { return path.empty() ? "/" : path; }

// One request. Each method appends to the result's body.
class Reader {
 public:
  Reader(const ReadSource& source, ReadPlace place, ReadResult* result)
      : source_(source),
        on_loop_(place == ReadPlace::kOnLoop),
        result_(*result),
        out_(&result->body) {}

  absl::StatusOr<Error> Run(OpCode opcode, JuteReader& in) {
    if (opcode == OpCode::kPing) return Error::kOk;
    if (opcode == OpCode::kWhoAmI) return WhoAmI();
    if (opcode == OpCode::kMultiRead) return MultiRead(in);
    if (opcode == OpCode::kGetEphemerals) return Ephemerals(in);
    result_.path = in.Path();
    const bool has_flag = opcode != OpCode::kGetAcl && opcode != OpCode::kGetAllChildrenNumber;
    const bool watches = has_flag && in.Bool();
    if (!in.ok()) return Error::kUnreadable;
    if (opcode == OpCode::kExists && result_.path.find('\0') != std::string_view::npos) {
      return Error::kBadArguments;
    }
    KEELSON_TRY_VALUE(error, ReadNode(opcode, RootIfEmpty(result_.path)));
    if (watches &&
        (error == Error::kOk || (error == Error::kNoNode && opcode == OpCode::kExists))) {
      const bool lists = opcode == OpCode::kGetChildren || opcode == OpCode::kGetChildren2;
      result_.watch = lists ? kChildWatch : kDataWatch;
    }
    return error;
  }

 private:
  // Appends nothing unless it succeeds.
  absl::StatusOr<Error> ReadNode(OpCode opcode, std::string_view path) {
    KEELSON_TRY_VALUE(node, ReadZnode(source_.view, path, source_.revision));
    if (!node) return Error::kNoNode;
    const int32_t needed = opcode == OpCode::kGetAcl ? kMayRead | kMayAdmin : kMayRead;
    if (!IsAllowed(node->acl(), needed, source_.ids)) return Error::kNoAuth;
    if (opcode == OpCode::kGetAllChildrenNumber) return CountDescendants(path);
    if (opcode == OpCode::kGetData) KEELSON_TRY(AppendData(path, *node));
    if (opcode == OpCode::kGetAcl) AppendAcl(node->acl());
    if (opcode == OpCode::kGetChildren || opcode == OpCode::kGetChildren2) {
      KEELSON_TRY(AppendChildren(path, *node));
    }
    if (opcode != OpCode::kGetChildren) WriteStat(*node, out_);
    return Error::kOk;
  }

  absl::Status AppendData(std::string_view path, const v1::Znode& node) {
    if (node.data_length() == 0) {
      node.null_data() ? out_.Null() : out_.String("");
      return absl::OkStatus();
    }
    KEELSON_TRY_VALUE(pair, source_.view.Get(zookeeper_keys::DataKey(path), source_.revision));
    if (pair == nullptr) return absl::DataLossError("the data of a znode is missing");
    result_.body.reserve(result_.body.size() + pair->value.size() + 72);
    out_.String(pair->value);
    return CheckSize();
  }

  // Only an admin of the node sees the hashes of passwords.
  void AppendAcl(Acl acl) {
    const bool is_admin = IsAllowed(acl, kMayAdmin, source_.ids);
    for (v1::ZooKeeperAcl& entry : acl) {
      if (is_admin || entry.scheme() != "digest") continue;
      entry.set_id(entry.id().substr(0, entry.id().find(':')) + ":x");
    }
    WriteAcl(acl, out_);
  }

  absl::Status AppendChildren(std::string_view path, const v1::Znode& node) {
    const std::string prefix = zookeeper_keys::ChildrenPrefix(path);
    storage::KeyRange range = storage::KeyRange::Prefix(prefix);
    range.begin.push_back('\0');  // the prefix itself is the root's key
    KEELSON_TRY_VALUE(cursor, source_.view.Range(std::move(range), {source_.revision, true}));
    out_.Int(node.children());
    int32_t left = node.children();
    while (left > 0 && !result_.is_too_long) {
      if (cursor->done()) return absl::DataLossError("the children of a znode are missing");
      KEELSON_TRY(cursor->Visit(kOnLoop, [&](const storage::KeyValueRef& pair) {
        if (left-- > 0) out_.String(pair.key.substr(prefix.size()));
      }));
      KEELSON_TRY(CheckSize());
      result_.is_too_long = on_loop_ && left > 0;
    }
    return absl::OkStatus();
  }

  absl::StatusOr<Error> CountDescendants(std::string_view path) {
    const bool is_root = path == "/";
    const std::string prefix = zookeeper_keys::DataKey(path) + (is_root ? "" : "/");
    KEELSON_TRY_VALUE(count, source_.view.Count(storage::KeyRange::Prefix(prefix)));
    out_.Int(static_cast<int32_t>(count - (is_root ? 1 : 0)));
    return Error::kOk;
  }

  absl::StatusOr<Error> MultiRead(JuteReader& in) {
    size_t operations = 0;
    size_t lists = 0;
    while (const std::optional<OpCode> opcode = ReadMultiHeader(in)) {
      const std::string_view path = RootIfEmpty(in.Path());
      in.Bool();  // a multiRead sets no watches
      if (opcode != OpCode::kGetData && opcode != OpCode::kGetChildren) return Error::kUnreadable;
      lists += opcode == OpCode::kGetChildren ? 1 : 0;
      if (on_loop_ && (++operations > kOperationsOnLoop || lists > 2)) result_.is_too_long = true;
      if (result_.is_too_long) return Error::kOk;
      const size_t before = result_.body.size();
      WriteMultiHeader(*opcode, out_);
      KEELSON_TRY_VALUE(error, ReadNode(*opcode, path));
      if (error == Error::kOk) continue;
      result_.body.resize(before);
      WriteMultiError(error, out_);
    }
    WriteMultiEnd(out_);
    return in.ok() ? Error::kOk : Error::kUnreadable;
  }

  absl::StatusOr<Error> Ephemerals(JuteReader& in) {
    std::string_view prefix = in.String();
    if (!in.ok()) return Error::kUnreadable;
    const absl::string_view trimmed = absl::StripAsciiWhitespace(ToAbsl(prefix));
    if (trimmed.empty() || trimmed == "/") prefix = "";
    std::vector<std::string> paths;
    const auto cursor = source_.view.LeaseKeys(source_.session);
    while (!cursor->done() && !result_.is_too_long) {
      KEELSON_TRY(cursor->Visit(kOnLoop, [&](std::string_view key) {
        if (!key.starts_with(zookeeper_keys::kStat)) return;
        std::string path = zookeeper_keys::PathOfStatKey(key);
        if (path.starts_with(prefix)) paths.push_back(std::move(path));
      }));
      result_.is_too_long = on_loop_ && !cursor->done();
    }
    out_.Count(paths.size());
    for (const std::string& path : paths) out_.String(path);
    KEELSON_TRY(CheckSize());
    return Error::kOk;
  }

  Error WhoAmI() {
    out_.Int(source_.ids.size());
    for (const v1::ZooKeeperId& id : source_.ids) out_.String(id.scheme()).String(UserOf(id));
    return Error::kOk;
  }

  absl::Status CheckSize() const {
    if (result_.body.size() <= kMaxResponseBytes) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        absl::StrCat("the response would have more than ", kMaxResponseBytes >> 20, " MiB"));
  }

  const ReadSource& source_;
  const bool on_loop_;
  ReadResult& result_;
  JuteWriter out_;
};

}  // namespace

absl::StatusOr<MaybeZnode> ReadZnode(const storage::ReadView& view, std::string_view path,
                                     int64_t revision) {
  path = RootIfEmpty(path);
  if (!path.starts_with('/')) return MaybeZnode();
  return DecodeZnode(view.Get(zookeeper_keys::StatKey(path), revision));
}

absl::StatusOr<ReadResult> Read(const Request& request, const ReadSource& source, ReadPlace place) {
  ReadResult result;
  JuteReader in(request.body);
  KEELSON_TRY_VALUE(error, Reader(source, place, &result).Run(request.opcode, in));
  result.error = error;
  if (error != Error::kOk) result.body.clear();
  return result;
}

}  // namespace keelson::server::zookeeper
