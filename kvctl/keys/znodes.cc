#include "kvctl/keys/znodes.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/json.h"
#include "base/try.h"
#include "client/keelson/range_reader.h"
#include "kvctl/output/text.h"
#include "proto/keelson/zookeeper_keys.h"

namespace keelson::kvctl {
namespace {

std::vector<std::string> AclTexts(const v1::Znode& znode) {
  constexpr std::pair<int, char> kLetters[] = {{4, 'c'}, {8, 'd'}, {1, 'r'}, {2, 'w'}, {16, 'a'}};
  if (znode.acl().empty()) return {"world:anyone:cdrwa"};
  std::vector<std::string> texts;
  for (const v1::ZooKeeperAcl& entry : znode.acl()) {
    std::string& text = texts.emplace_back(absl::StrCat(entry.scheme(), ":", entry.id(), ":"));
    for (const auto& [bit, letter] : kLetters) {
      if ((entry.permissions() & bit) != 0) text.push_back(letter);
    }
  }
  return texts;
}

const char* KindOfZnode(const v1::Znode& znode) {
  if (znode.has_ephemeral_owner()) return "ephemeral";
  return znode.container() ? "container" : znode.has_ttl_ms() ? "ttl" : "persistent";
}

}  // namespace

absl::StatusOr<std::string> ReadZnodePath(const std::string& argument) {
  if (!argument.starts_with('/')) {
    return absl::InvalidArgumentError(
        absl::StrCat("the path of a znode begins with a slash, as in /", argument));
  }
  const size_t last = argument.find_last_not_of('/');
  return last == std::string::npos ? "/" : argument.substr(0, last + 1);
}

absl::StatusOr<v1::Znode> ParseZnode(const client::KeyValue& pair) {
  v1::Znode znode;
  if (znode.ParseFromString(pair.value)) return znode;
  return absl::DataLossError(
      absl::StrCat("the key ", Quoted(pair.key), " is not the record of a znode"));
}

absl::StatusOr<std::optional<ZnodeAt>> GetZnode(const client::Kv& kv, const std::string& path) {
  KEELSON_TRY_VALUE(found, kv.Get(client::KeyRange::Key(zookeeper_keys::StatKey(path))));
  if (found.kvs.empty()) return std::nullopt;
  KEELSON_TRY_VALUE(znode, ParseZnode(found.kvs[0]));
  return ZnodeAt{std::move(znode), found.header.revision};
}

absl::StatusOr<std::vector<std::string>> ListChildren(const client::Kv& kv, const std::string& path,
                                                      int64_t revision) {
  const std::string prefix = zookeeper_keys::ChildrenPrefix(path);
  client::RangeReader reader(kv, client::KeyRange::Prefix(prefix).After(prefix),
                             {.revision = revision, .keys_only = true});
  std::vector<std::string> names;
  while (true) {
    KEELSON_TRY_VALUE(page, reader.Next());
    if (page.empty()) return names;
    for (const client::KeyValue& pair : page) names.push_back(pair.key.substr(prefix.size()));
  }
}

Answer StatAnswer(const std::string& path, const v1::Znode& znode) {
  Answer answer{.columns = {"FIELD", "VALUE"}};
  JsonObject json;
  json.Text("path", path);
  const auto show = [&answer](const char* name, const std::string& text) {
    absl::StrAppend(&answer.plain, name, " = ", text, "\n");
    answer.rows.push_back({name, text});
  };
  for (const auto& [name, zxid] :
       {std::pair("czxid", znode.czxid()), {"mzxid", znode.mzxid()}, {"pzxid", znode.pzxid()}}) {
    show(name, absl::StrCat("0x", absl::Hex(zxid)));
    json.Int(name, zxid);
  }
  for (const auto& [name, time] : {std::pair("ctime", znode.ctime()), {"mtime", znode.mtime()}}) {
    show(name,
         absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time), absl::UTCTimeZone()));
    json.Int(name, time);
  }
  for (const auto& [name, number] : {std::pair("version", znode.version()),
                                     {"cversion", zookeeper_keys::CversionOf(znode)},
                                     {"aversion", znode.aversion()},
                                     {"dataLength", znode.data_length()},
                                     {"numChildren", znode.children()}}) {
    show(name, absl::StrCat(number));
    json.Int(name, number);
  }
  // A session's id is text in JSON, because many parsers round numbers of 64 bits.
  const std::string owner = absl::StrCat("0x", absl::Hex(znode.ephemeral_owner()));
  show("ephemeralOwner", owner);
  show("kind", KindOfZnode(znode));
  if (znode.has_ttl_ms()) show("ttl", HumanDuration(absl::Milliseconds(znode.ttl_ms())));
  show("acl", Escaped(absl::StrJoin(AclTexts(znode), ",")));
  JsonArray acl;
  for (const std::string& text : AclTexts(znode)) acl.Raw(JsonString(text));
  json.Text("ephemeralOwner", owner)
      .Text("kind", KindOfZnode(znode))
      .SomeInt("ttlMs", znode.ttl_ms());
  answer.json = json.Raw("acl", acl.Done()).Done();
  return answer;
}

}  // namespace keelson::kvctl
