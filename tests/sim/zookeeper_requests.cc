#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/keelson/zookeeper_keys.h"
#include "tests/sim/zookeeper_client.h"

namespace keelson::sim {
namespace {

namespace zk = server::zookeeper;

constexpr char kLockPath[] = "/lock";

std::string CreateRequest(const std::string& path, int32_t flags) {
  std::string body;
  zk::JuteWriter(&body).String(path).Null().Count(1).Int(zk::kMayAll).String("world");
  zk::JuteWriter(&body).String("anyone").Int(flags);
  return body;
}

int64_t NextChangeOf(const Truth& truth, const std::string& path, int64_t revision) {
  const std::string key = zookeeper_keys::DataKey(path);
  return truth.NextChange(key, key + '\0', revision);
}

}  // namespace

void ZooKeeperClient::AskSomething() {
  Dice& dice = cluster_.dice();
  const uint64_t choice = writes_ ? dice.Below(10) : 9;
  if (choice < 4) return Write(choice == 0);
  if (choice < 6) return Read(path_, false);
  if (choice == 6) return List();
  if (choice == 7) return Lock();
  Read(absl::StrCat("/c", dice.Below(kClients)), !watch_);
}

void ZooKeeperClient::Write(bool in_failing_multi) {
  const std::string value = absl::StrCat(path_, "=", ++values_);
  std::string body;
  zk::JuteWriter out(&body);
  if (in_failing_multi) zk::WriteMultiHeader(OpCode::kSetData, out);
  out.String(path_).String(value).Int(zk::kAnyVersion);
  if (in_failing_multi) {
    zk::WriteMultiHeader(OpCode::kCheck, out);
    out.String("/none").Int(0);
    zk::WriteMultiEnd(out);
  }
  const auto check = [=, this](int64_t zxid, Error error, JuteReader&) {
    if (error == Error::kNoNode) Ask(OpCode::kCreate, CreateRequest(path_, 0), [](auto&&...) {});
    if (in_failing_multi || error != Error::kOk) return cluster_.truth().MustNotHappen(value);
    if (cluster_.truth().RevisionOf(value) != zxid) Violated("is told a wrong zxid of " + value);
    cluster_.truth().Acknowledge(zxid);
    cluster_.Count("ZooKeeper writes");
  };
  Ask(in_failing_multi ? OpCode::kMulti : OpCode::kSetData, body, check);
}

void ZooKeeperClient::Read(const std::string& path, bool watches) {
  std::string request;
  zk::JuteWriter(&request).String(path).Bool(watches);
  if (watches) watch_ = Watch{path};
  const auto check = [=, this, written = values_](int64_t zxid, Error error, JuteReader& body) {
    const auto truth = cluster_.truth().At(zookeeper_keys::DataKey(path), zxid);
    const std::string value(body.String());
    if (truth ? error != Error::kOk || truth->value != value : error != Error::kNoNode)
      Violated(absl::StrCat("reads \"", value, "\", which ", path, " did not have at ", zxid));
    int number = 0;
    if (path == path_ && absl::SimpleAtoi(value.substr(value.find('=') + 1), &number) &&
        number > written) {
      Violated("reads " + value + ", which it has written after that read");
    }
    if (watches) watch_ = truth ? std::optional(Watch{path, zxid}) : std::nullopt;
  };
  Ask(OpCode::kGetData, request, check);
}

void ZooKeeperClient::List() {
  std::string request;
  zk::JuteWriter(&request).String("/").Bool(false);
  Ask(OpCode::kGetChildren2, request, [this](int64_t, Error, JuteReader& body) {
    constexpr size_t kStatBytesBeforeCount = 56;
    const int32_t names = body.Int();
    for (int32_t i = 0; i < names; ++i) body.String();
    body.Bytes(kStatBytesBeforeCount);
    if (const int32_t counted = body.Int(); counted != names)
      Violated(absl::StrCat("gets ", names, " children, and a Stat that counts ", counted));
  });
}

// The lock is held until the session ends, and Tick checks that the client knows of that end first.
void ZooKeeperClient::Lock() {
  Ask(OpCode::kCreate, CreateRequest(kLockPath, 1), [this](int64_t zxid, Error error, JuteReader&) {
    const auto node = cluster_.truth().At(zookeeper_keys::StatKey(kLockPath), zxid);
    if (error == Error::kOk && (!node || node->lease != session_))
      Violated("is told that it holds the lock, but does not");
    if (error == Error::kOk) cluster_.Count("ZooKeeper locks taken");
  });
}

void ZooKeeperClient::RestoreWatch() {
  std::string request;
  zk::JuteWriter(&request).Long(seen_zxid_).Count(1).String(watch_->path);
  // These nodes never exist. Their watches let the request take several steps.
  zk::JuteWriter(&request).Count(2).String("/absent1").String("/absent2").Count(0);
  cluster_.Count("ZooKeeper watches restored");
  Ask(OpCode::kSetWatches, request, [](auto&&...) {});
}

void ZooKeeperClient::OnEvent(JuteReader& in) {
  in.Long();  // the type and the state
  const std::string path(in.String());
  if (!watch_ || !watch_->since || watch_->path != path ||
      NextChangeOf(cluster_.truth(), path, *watch_->since) == 0) {
    Violated("gets an event of " + path + " that it does not wait for");
  }
  watch_.reset();
  cluster_.Count("ZooKeeper events");
}

void ZooKeeperClient::CheckNoEventIsDue(int64_t zxid) const {
  if (!watch_ || !watch_->since) return;
  const int64_t change = NextChangeOf(cluster_.truth(), watch_->path, *watch_->since);
  if (change == 0 || change > zxid) return;
  Violated(absl::StrCat("sees zxid ", zxid, " before the event of ", watch_->path, " at ", change));
}

void ZooKeeperClient::CheckAtEnd() const {
  const std::string root(zookeeper_keys::kRootStat);
  const auto records = cluster_.truth().RangeAt(root, root + "\xff", cluster_.truth().newest());
  v1::Znode node;
  if (!records.empty() && node.ParseFromString(records[0].value) &&
      node.children() != std::ssize(records) - 1) {
    Violated("leaves a root that miscounts its children");
  }
  int64_t last = 0;
  for (int number = 1; number <= values_; ++number) {
    const int64_t revision = cluster_.truth().RevisionOf(absl::StrCat(path_, "=", number));
    if (revision != 0 && std::exchange(last, revision) > revision)
      Violated(absl::StrCat("has its write ", number, " applied before an earlier one"));
  }
}

}  // namespace keelson::sim
