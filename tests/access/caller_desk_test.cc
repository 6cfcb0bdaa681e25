// Who somebody is taken for, by certificate or token.
#include "server/access/caller_desk.h"

#include <gtest/gtest.h>

#include "proto/keelson/entry.pb.h"
#include "server/access/auth_errors.h"
#include "server/call/call.h"
#include "tests/apply/state_machine.h"

namespace keelson::server {
namespace {

class CallerDeskTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const char* name : {"root", "ann"}) {
      Change([&](v1::AuthChange* change) { change->mutable_user_add()->set_name(name); });
    }
    Change([](v1::AuthChange* change) {
      change->mutable_user_grant_role()->set_user("root");
      change->mutable_user_grant_role()->set_role("root");
    });
    Change([](v1::AuthChange* change) { change->mutable_enable(); });
  }
  void Change(const std::function<void(v1::AuthChange*)>& fill) {
    v1::LogEntry entry;
    fill(entry.mutable_auth_change());
    ASSERT_EQ(machine_.ApplyEntry(entry).status, absl::OkStatus());
  }
  // "user/identity/role", or the refusal.
  std::string Recognise(const CallContext& context) {
    const auto caller = desk_.Recognise(context);
    if (!caller.ok()) return std::string(caller.status().message());
    return caller->user + "/" + caller->identity + "/" + caller->role;
  }
  std::string RecogniseCertificate(const std::string& name, const std::string& role) {
    auto certificate = std::make_shared<CallerCertificate>();
    certificate->name = name;
    certificate->role = role;
    certificate->common_name = role.empty() ? name : name + "." + role + ".keelson";
    CallContext context;
    context.certificate = std::move(certificate);
    return Recognise(std::move(context));
  }
  std::string RecogniseToken(const std::string& token) {
    CallContext context;
    context.metadata = {{"token", token}};
    return Recognise(std::move(context));
  }

  StateMachine machine_;
  Instant now_{};
  CallerDesk desk_{{.now = [this] { return now_; },
                    .table = [this]() -> const AccessTable& { return machine_.access(); },
                    .applied = [] { return uint64_t{1}; }}};
};

TEST_F(CallerDeskTest, TheClustersOwnAuthoritySaysWhoIsAnAdminAHostOrAUser) {
  desk_.Use({.by_common_name = true, .by_identity = true});
  EXPECT_EQ(RecogniseCertificate("eve", "admin"), "/eve/admin");
  EXPECT_EQ(RecogniseCertificate("h1", "host"), "/h1/host");
  EXPECT_EQ(RecogniseCertificate("ann", "user"), "ann//");
}

TEST_F(CallerDeskTest, AForeignAuthorityNamesUsersAndNothingElse) {
  desk_.Use({.by_common_name = true, .by_identity = false});
  EXPECT_EQ(RecogniseCertificate("eve", "admin"), "eve.admin.keelson//");
  EXPECT_EQ(RecogniseCertificate("root", "user"), "root.user.keelson//");
  EXPECT_EQ(RecogniseCertificate("ann", ""), "ann//");
}

TEST_F(CallerDeskTest, WithoutClientCertAuthAForeignCertificateIsNobodys) {
  desk_.Use({.by_common_name = false, .by_identity = false});
  EXPECT_EQ(RecogniseCertificate("eve", "admin"), "//");
  EXPECT_EQ(RecogniseCertificate("root", ""), "//");
}

TEST_F(CallerDeskTest, ATokenEndsWhenNobodyHasUsedItForItsTime) {
  desk_.Use({.token_ttl = std::chrono::seconds(10)});
  desk_.OnLogin({.user = "ann", .token = "t.1", .revision = machine_.access().revision()});
  for (int i = 0; i < 3; ++i) {
    now_ = now_ + std::chrono::seconds(9);
    EXPECT_EQ(RecogniseToken("t.1"), "ann//");
  }
  now_ = now_ + std::chrono::seconds(11);
  EXPECT_EQ(RecogniseToken("t.1"), errors::InvalidAuthToken().message());
  EXPECT_EQ(desk_.tokens(), 0u);
}

}  // namespace
}  // namespace keelson::server
