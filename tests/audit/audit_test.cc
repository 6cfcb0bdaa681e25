#include "server/audit/audit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "proto/etcd/rpc.pb.h"
#include "server/access/auth_errors.h"
#include "server/api/methods.h"
#include "tests/fakes/fakes.h"

namespace keelson::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr char kPut[] = "/etcdserverpb.KV/Put";
constexpr char kRange[] = "/etcdserverpb.KV/Range";
constexpr char kTxn[] = "/etcdserverpb.KV/Txn";
constexpr char kWatch[] = "/etcdserverpb.Watch/Watch";

class AuditTest : public ::testing::Test {
 protected:
  void Start(Audit::Calls calls) {
    audit_ = std::make_unique<Audit>(
        Audit::World{.loop = loop_,
                     .now_micros = [] { return int64_t{1'766'224'800'000'123}; },
                     .who =
                         [](const CallContext&) {
                           return Audit::Who{"ann", "token"};
                         },
                     .write = [this](std::string_view lines) { written_ += lines; }},
        calls);
    for (const char* path : {kPut, kRange, kTxn, "/etcdserverpb.Auth/Authenticate"}) {
      methods_.Add(
          path, Method::Kind::kUnary,
          [this](const std::shared_ptr<Call>& call, std::string_view) { call->Finish(answer_); });
    }
    methods_.Add(kWatch, Method::Kind::kBidi, [this](std::shared_ptr<Call> call, std::string_view) {
      handler_ = std::move(call);
      handler_->SetEvents({});
    });
    audit_->Extend(methods_);
  }

  // The lines about a call of `path`.
  template <typename Request>
  std::vector<std::string> LinesOf(const char* path, const Request& request,
                                   const absl::Status& answer = absl::OkStatus()) {
    answer_ = answer;
    methods_.Find(path)->start(std::make_shared<FakeCall>(path), request.SerializeAsString());
    return TakeLines();
  }
  std::vector<std::string> TakeLines() {
    loop_.Pass(Audit::kGather);
    return absl::StrSplit(std::exchange(written_, {}), '\n', absl::SkipEmpty());
  }
  static etcdserverpb::PutRequest Put(const std::string& key) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value("secret");
    return put;
  }

  FakeLoop loop_;
  std::string written_;
  absl::Status answer_;
  std::shared_ptr<Call> handler_;
  Methods methods_{[](const CallContext&, Right) { return absl::OkStatus(); }};
  std::unique_ptr<Audit> audit_;
};

TEST_F(AuditTest, AWriteIsALine) {
  Start(Audit::Calls::kChanges);
  EXPECT_THAT(LinesOf(kPut, Put("/a")),
              ElementsAre(R"({"ts":"2025-12-20T10:00:00.000123Z","who":"ann","proof":"token",)"
                          R"("from":"simulated","method":"/etcdserverpb.KV/Put","key":"/a",)"
                          R"("allowed":true,"code":"OK"})"));
}

TEST_F(AuditTest, WhatIsRecordedIsUpToTheFlagAndDeniedCallsAlwaysAre) {
  etcdserverpb::RangeRequest range;
  range.set_key("a");
  range.set_range_end("b");
  Start(Audit::Calls::kChanges);
  EXPECT_THAT(LinesOf(kRange, range), IsEmpty());
  EXPECT_THAT(LinesOf(kRange, range, errors::PermissionDenied()),
              ElementsAre(HasSubstr(R"("key":"a","range_end":"b","allowed":false,)"
                                    R"("code":"PERMISSION_DENIED","error":"etcdserver: )")));
  EXPECT_THAT(LinesOf(kRange, range, absl::OutOfRangeError("x")), IsEmpty());
}

TEST_F(AuditTest, DeniedAloneLeavesOutWhatWentWell) {
  Start(Audit::Calls::kDenied);
  EXPECT_THAT(LinesOf(kPut, Put("/a")), IsEmpty());
  EXPECT_THAT(LinesOf(kPut, Put("/a"), absl::UnavailableError("x")), IsEmpty());
  for (const auto& denial : {errors::UserNameEmpty(), errors::InvalidAuthToken(),
                             errors::AuthRevisionOld(), errors::PermissionDenied()}) {
    EXPECT_THAT(LinesOf(kPut, Put("/a"), denial), ElementsAre(HasSubstr("\"allowed\":false")));
  }
}

TEST_F(AuditTest, ALoginIsRecordedWithoutItsPassword) {
  etcdserverpb::AuthenticateRequest login;
  login.set_name("bob");
  login.set_password("secret");
  Start(Audit::Calls::kChanges);
  EXPECT_THAT(
      LinesOf("/etcdserverpb.Auth/Authenticate", login, errors::AuthFailed()),
      ElementsAre(AllOf(HasSubstr(R"("user":"bob","allowed":false)"), Not(HasSubstr("secret")))));
}

TEST_F(AuditTest, ATransactionNamesTheKeysOfItsWrites) {
  Start(Audit::Calls::kChanges);
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_value("secret");
  txn.add_success()->mutable_request_range()->set_key("r");
  EXPECT_THAT(LinesOf(kTxn, txn), IsEmpty()) << "it only reads";
  *txn.add_success()->mutable_request_put() = Put("a");
  auto* inner = txn.add_failure()->mutable_request_txn()->add_success();
  inner->mutable_request_delete_range()->set_key("b");
  inner->mutable_request_delete_range()->set_range_end("c");
  EXPECT_THAT(LinesOf(kTxn, txn),
              ElementsAre(AllOf(HasSubstr(R"("success":[{"key":"a"}],)"
                                          R"("failure":[{"key":"b","range_end":"c"}],"allowed")"),
                                Not(HasSubstr("secret")))));
  for (int i = 0; i < 1000; ++i) *txn.add_success()->mutable_request_put() = Put("more");
  const auto lines = LinesOf(kTxn, txn);
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_THAT(lines[0], HasSubstr("\"success_writes\":1001"));
  EXPECT_LT(lines[0].size(), 1000u);
}

TEST_F(AuditTest, KeysAreWrittenSoThatNoneLooksLikeAnother) {
  Start(Audit::Calls::kChanges);
  const auto key = [this](const std::string& text) {
    const std::string line = LinesOf(kPut, Put(text)).at(0);
    const size_t begin = line.find("\"key\":") + 6;
    return line.substr(begin, line.find(",\"allowed\"") - begin);
  };
  EXPECT_EQ(key("a\"\n\xc3\xbc"), "\"a\\\"\\u000a\xc3\xbc\"");
  EXPECT_EQ(key("\xc2\x9b"), R"("\u009b")");
  EXPECT_EQ(key("\xff"), R"("\\xff")");
  EXPECT_EQ(key("\\xff"), R"("\\\\xff")");
  EXPECT_EQ(key(std::string(300, 'k')), "\"" + std::string(256, 'k') + "... (300 bytes)\"");
}

// protobuf takes the last of several fields: a first one must not hide it.
TEST_F(AuditTest, TheKeyThatCountsIsShown) {
  Start(Audit::Calls::kChanges);
  const std::string request =
      Put("harmless").SerializeAsString() + "\x0b\x08\x01\x0c" + Put("real").SerializeAsString();
  ASSERT_TRUE(etcdserverpb::PutRequest().ParseFromString(request));
  methods_.Find(kPut)->start(std::make_shared<FakeCall>(kPut), request);
  EXPECT_THAT(TakeLines(), ElementsAre(HasSubstr("\"key\":\"real\"")));
}

TEST_F(AuditTest, EachWatchIsALineAndSoIsItsEndByALostRight) {
  Start(Audit::Calls::kChanges);
  const auto call = std::make_shared<FakeCall>(kWatch);
  methods_.Find(kWatch)->start(call, "");
  const auto ask = [&](const std::string& key) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_range_end("z");
    call->Message(request.SerializeAsString());
  };
  const auto answer = [&](int64_t id, bool created, const std::string& reason) {
    etcdserverpb::WatchResponse response;
    response.set_watch_id(id);
    response.set_created(created);
    response.set_canceled(!reason.empty());
    response.set_cancel_reason(reason);
    handler_->Send({.head = response.SerializeAsString(), .tail = nullptr});
  };
  const std::string denied =
      "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  ask("a");
  ask("b");
  ask("c");
  answer(0, true, "");
  answer(-1, true, denied);
  answer(1, true, "");
  EXPECT_THAT(TakeLines(),
              ElementsAre(HasSubstr(R"("key":"a","range_end":"z","watch":0,"allowed":true)"),
                          HasSubstr(R"("key":"b","range_end":"z","watch":-1,"allowed":false)"),
                          HasSubstr(R"("key":"c","range_end":"z","watch":1,"allowed":true)")));
  answer(0, false, "mvcc: compacted");
  answer(1, false, denied);
  EXPECT_THAT(TakeLines(), ElementsAre(HasSubstr(R"("key":"c","range_end":"z","watch":1,)"
                                                 R"("ended":true,"allowed":false)")));
  call->End();
  EXPECT_THAT(TakeLines(), IsEmpty());
}

TEST_F(AuditTest, LinesAreWrittenTogetherAndNoneIsLostAtTheEnd) {
  Start(Audit::Calls::kAll);
  methods_.Find(kPut)->start(std::make_shared<FakeCall>(kPut), Put("a").SerializeAsString());
  EXPECT_THAT(written_, IsEmpty());
  audit_.reset();
  EXPECT_THAT(written_, HasSubstr("\"key\":\"a\""));
  EXPECT_EQ(loop_.timers(), 0u);
}

}  // namespace
}  // namespace keelson::server
