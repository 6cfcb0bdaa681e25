#include "cluster/agent/leader/file_collector.h"

#include "absl/strings/escaping.h"
#include "base/sha256.h"
#include "cluster/model/keys.h"
#include "gtest/gtest.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/client/fake_core.h"
#include "tests/model/specs.h"

namespace keelson {
namespace {

constexpr int64_t kMinute = 60'000;

// A store in memory that answers what the collector asks.
class FileCollectorTest : public ::testing::Test {
 protected:
  std::string Store(const std::string& content) {
    Sha256 digest;
    digest.Add(content);
    const std::string name = absl::BytesToHexString(digest.Finish());
    Put(model::FilePartKey(name, 0), content);
    return name;
  }
  void Use(const std::string& file) { Put(Used(file), std::to_string(now_)); }
  void Release(const std::string& volumes) {
    const auto application = testing::Parsed<model::ApplicationSpec>(
        R"({"services":{"web":{"volumes":)" + volumes + "}}}");
    Put(model::ReleaseKey(model::AppId("shop"), 1),
        model::ToJson(model::Release{.number = 1, .application = application}));
  }
  bool Has(const std::string& file) { return pairs_.contains(model::FilePartKey(file, 0)); }

  void Collect(absl::StatusCode expected = absl::StatusCode::kOk) {
    bool done = false;
    collector_.Collect(view_, /*fence=*/1).Then([&](const absl::StatusOr<client::Done>& result) {
      EXPECT_EQ(result.status().code(), expected) << result.status();
      done = true;
    });
    for (core_.scheduler->RunReady(); answered_ < core_.transport->attempts.size();
         core_.scheduler->RunReady()) {
      const auto attempt = core_.transport->attempts[answered_++];
      attempt.done({.reach = client::internal::Reach::kAnswered,
                    .body = attempt.start.method == "/etcdserverpb.KV/Range"
                                ? Range(attempt.request)
                                : Txn(attempt.request)});
    }
    EXPECT_TRUE(done);
  }

  void Put(const std::string& key, const std::string& value) { pairs_[key] = {value, ++revision_}; }
  static std::string Used(const std::string& file) { return model::FileUsedKey(file); }

  std::string Range(const std::string& bytes) {
    etcdserverpb::RangeRequest request;
    EXPECT_TRUE(request.ParseFromString(bytes));
    etcdserverpb::RangeResponse response;
    for (const auto& [key, pair] : pairs_) {
      const bool in = request.range_end().empty()
                          ? key == request.key()
                          : key >= request.key() && key < request.range_end();
      if (!in) continue;
      auto* const kv = response.add_kvs();
      kv->set_key(key);
      if (!request.keys_only()) kv->set_value(pair.first);
      kv->set_mod_revision(pair.second);
    }
    return response.SerializeAsString();
  }

  std::string Txn(const std::string& bytes) {
    if (before_write_) std::exchange(before_write_, nullptr)();
    etcdserverpb::TxnRequest request;
    EXPECT_TRUE(request.ParseFromString(bytes));
    const auto found = pairs_.find(request.compare(0).key());
    const int64_t revision = found != pairs_.end() ? found->second.second : 0;
    etcdserverpb::TxnResponse response;
    response.set_succeeded(revision == request.compare(0).mod_revision());
    if (!response.succeeded()) return response.SerializeAsString();
    const etcdserverpb::RequestOp& op = request.success(0);
    if (op.has_request_put()) {
      Put(op.request_put().key(), op.request_put().value());
      response.add_responses()->mutable_response_put();
    } else {
      const auto& range = op.request_delete_range();
      pairs_.erase(pairs_.lower_bound(range.key()), pairs_.lower_bound(range.range_end()));
      response.add_responses()->mutable_response_delete_range();
    }
    return response.SerializeAsString();
  }

  testing::FakeCore core_;
  std::map<std::string, std::pair<std::string, int64_t>> pairs_;
  int64_t revision_ = 0;
  int64_t now_ = 1000 * kMinute;
  size_t answered_ = 0;
  std::function<void()> before_write_;
  model::ClusterView view_;
  agent::FileCollector collector_{client::Kv(core_.core),
                                  {.now = [this] { return now_; }, .removed = [](int64_t) {}}};
};

TEST_F(FileCollectorTest, AFileGoesAnHourAfterItsLastUseUnlessAReleaseNamesIt) {
  const std::string named = Store("named");
  const std::string old = Store("old");
  for (const std::string& file : {named, old}) Use(file);
  Release(R"([{"type":"file","source":")" + named + R"(","target":"/a"}])");
  now_ += 59 * kMinute;
  Collect();
  EXPECT_TRUE(Has(old));
  now_ += 2 * kMinute;
  Collect();
  EXPECT_FALSE(Has(old));
  EXPECT_FALSE(pairs_.contains(Used(old)));
  EXPECT_TRUE(Has(named));
}

TEST_F(FileCollectorTest, FilesOfADirectoryStayWithIt) {
  const std::string inside = Store("inside");
  const std::string manifest = Store(R"([{"path":"a","file":")" + inside + R"("}])");
  for (const std::string& file : {inside, manifest}) Use(file);
  Release(R"([{"type":"data","source":"rows","target":"/a","tree":")" + manifest + R"("}])");
  now_ += 100 * kMinute;
  Collect();
  EXPECT_TRUE(Has(inside));
  EXPECT_TRUE(Has(manifest));
}

TEST_F(FileCollectorTest, WhoCountsOnAFileAtTheSameMomentKeepsIt) {
  const std::string file = Store("text");
  Use(file);
  now_ += 100 * kMinute;
  before_write_ = [this, file] { Use(file); };
  Collect();
  EXPECT_TRUE(Has(file));
}

TEST_F(FileCollectorTest, TheHourOfAFileWithoutAUseBeginsNow) {
  const std::string file = Store("text");
  Collect();
  EXPECT_TRUE(Has(file));
  now_ += 61 * kMinute;
  Collect();
  EXPECT_FALSE(Has(file));
}

TEST_F(FileCollectorTest, NoFileIsDeletedWhileAReleaseIsUnreadable) {
  const std::string file = Store("text");
  Use(file);
  now_ += 100 * kMinute;
  Put(model::ReleaseKey(model::AppId("shop"), 1), "[]");
  Collect(absl::StatusCode::kDataLoss);
  EXPECT_TRUE(Has(file));
}

}  // namespace
}  // namespace keelson
