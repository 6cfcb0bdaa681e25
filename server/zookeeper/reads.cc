#include "server/zookeeper/reads.h"

#include <optional>
#include <utility>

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

}  // namespace

// One request. Each method appends to the result's body. The arguments outlive it.
class Reader {
 public:
  Reader(const Request& request, const ReadSource& source, ReadResult* result)
      : opcode_(request.opcode),
        in_(request.body),
        source_(source),
        result_(*result),
        out_(&result->body) {}

  // Reads one slice, and sets `is_too_long` if another must follow.
  absl::Status Step() {
    const bool continues = std::exchange(result_.is_too_long, false);
    if (children_) KEELSON_TRY(AppendSomeChildren());
    if (ephemerals_) KEELSON_TRY(AppendSomeEphemerals());
    if (!continues || (opcode_ == OpCode::kMultiRead && !children_)) {
      KEELSON_TRY_VALUE(error, Run(opcode_, in_));
      result_.error = error;
      if (error != Error::kOk) result_.body.clear();
    }
    return CheckSize();
  }

 private:
  struct Children {
    std::unique_ptr<storage::RangeCursor> cursor;
    size_t prefix_bytes;
    int32_t left;
    std::string stat = {};  // It follows the names.
  };
  struct EphemeralList {
    std::unique_ptr<storage::LeaseKeyCursor> cursor;
    std::string_view prefix;
    size_t count = 0;
  };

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
    JuteWriter stat(children_ ? &children_->stat : &result_.body);
    if (opcode != OpCode::kGetChildren) WriteStat(*node, stat);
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
    if (node.children() <= 0) return absl::OkStatus();
    children_ = Children{std::move(cursor), prefix.size(), node.children()};
    return AppendSomeChildren();
  }

  absl::Status AppendSomeChildren() {
    Children& children = *children_;
    if (children.cursor->done()) return absl::DataLossError("the children of a znode are missing");
    KEELSON_TRY(children.cursor->Visit(kOnLoop, [&](const storage::KeyValueRef& pair) {
      if (children.left-- > 0) out_.String(pair.key.substr(children.prefix_bytes));
    }));
    result_.is_too_long = children.left > 0;
    if (result_.is_too_long) return absl::OkStatus();
    out_.Bytes(children.stat);
    children_.reset();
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
    const size_t end = result_.body.size() + kOnLoop.max_bytes;
    while (true) {
      result_.is_too_long |=
          operations++ > kOperationsOnLoop || lists > 2 || result_.body.size() > end;
      if (result_.is_too_long) return Error::kOk;
      const std::optional<OpCode> opcode = ReadMultiHeader(in);
      if (!opcode) break;
      const std::string_view path = RootIfEmpty(in.Path());
      in.Bool();  // a multiRead sets no watches
      if (opcode != OpCode::kGetData && opcode != OpCode::kGetChildren) return Error::kUnreadable;
      lists += opcode == OpCode::kGetChildren ? 1 : 0;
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
    ephemerals_ = EphemeralList{source_.view.LeaseKeys(source_.session), prefix};
    out_.Count(0);
    if (!ephemerals_->cursor->done()) KEELSON_TRY(AppendSomeEphemerals());
    return Error::kOk;
  }

  absl::Status AppendSomeEphemerals() {
    EphemeralList& list = *ephemerals_;
    KEELSON_TRY(list.cursor->Visit(kOnLoop, [&](std::string_view key) {
      if (!key.starts_with(zookeeper_keys::kStat)) return;
      const std::string path = zookeeper_keys::PathOfStatKey(key);
      if (!path.starts_with(list.prefix)) return;
      out_.String(path);
      ++list.count;
    }));
    result_.is_too_long = !list.cursor->done();
    std::string count;
    JuteWriter(&count).Count(list.count);
    result_.body.replace(0, count.size(), count);
    return absl::OkStatus();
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

  const OpCode opcode_;
  JuteReader in_;
  const ReadSource& source_;
  ReadResult& result_;
  JuteWriter out_;
  std::optional<Children> children_;  // The list at which the last slice has ended.
  std::optional<EphemeralList> ephemerals_;
};

absl::StatusOr<MaybeZnode> ReadZnode(const storage::ReadView& view, std::string_view path,
                                     int64_t revision) {
  path = RootIfEmpty(path);
  if (!path.starts_with('/')) return MaybeZnode();
  return DecodeZnode(view.Get(zookeeper_keys::StatKey(path), revision));
}

absl::StatusOr<ReadResult> Read(const Request& request, const ReadSource& source) {
  ReadResult result;
  KEELSON_TRY(Reader(request, source, &result).Step());
  return result;
}

SlicedRead::SlicedRead(Request request, storage::ReadViewPtr view, const ReadSource& source)
    : request_(std::move(request)),
      view_(std::move(view)),
      ids_(source.ids),
      source_{*view_, source.revision, source.session, ids_},
      reader_(std::make_unique<Reader>(request_, source_, &result_)) {}

SlicedRead::~SlicedRead() = default;

// A slice beside the loop may be longer than one on it.
absl::StatusOr<bool> SlicedRead::Step() {
  const size_t end = result_.body.size() + kOnLoop.max_bytes;
  for (int steps = 0; steps < 4 && result_.body.size() < end; ++steps) {
    KEELSON_TRY(reader_->Step());
    if (!result_.is_too_long) return true;
  }
  return false;
}

}  // namespace keelson::server::zookeeper
