// What pebble cannot show: the failures of a CA, and renewal information.
#include "cluster/web/acme.h"

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

class AcmeTest : public ::testing::Test {
 protected:
  AcmeTest() { EXPECT_EQ(acme_.LogIn(), absl::OkStatus()); }

  absl::StatusOr<web::Response> Respond(const web::Request& request) {
    if (is_down_) return web::Response{503, headers_};
    std::string payload;
    const JsonValue body = ParseJson(request.body.value_or("{}")).value();
    absl::WebSafeBase64Unescape(body.TextOf("payload"), &payload);
    if (!payload.empty()) posts_.push_back(request.url + " " + payload);
    if (request.url == "/new" && absl::StrContains(payload, "taken"))
      return web::Response{.status = 409};
    if (request.url == "/order" && absl::StrContains(payload, "contact"))
      return web::Response{400, headers_, R"({"detail":"forbidden domain"})"};
    if (request.url.starts_with("/challenge/")) pages_["/order"] = R"({"status":"valid"})";
    return web::Response{200, headers_, pages_[request.url]};
  }

  std::map<std::string, std::string> pages_ = {
      {"/directory", R"({"newAccount":"/account","newOrder":"/new","renewalInfo":"/info/"})"},
      {"/order", R"({"status":"pending","authorizations":["/name"]})"},
      {"/name", R"({"status":"pending","challenges":[
          {"type":"http-01","status":"pending","url":"/challenge/http","token":"t"},
          {"type":"dns-01","status":"pending","url":"/challenge/dns","token":"t"}]})"}};
  std::map<std::string, std::string> headers_ = {{"replay-nonce", "n"}, {"location", "/order"}};
  std::vector<std::string> posts_;
  bool is_down_ = false;
  web::Acme acme_{{"/directory"}, web::Key::Generate(), std::bind_front(&AcmeTest::Respond, this)};
};

TEST_F(AcmeTest, ARefusedContactIsReportedButDoesNotStopTheAccount) {
  web::Acme acme({.directory = "/directory", .email = "ops@example.com"}, web::Key::Generate(),
                 [this](const web::Request& request) { return Respond(request); });
  EXPECT_EQ(acme.LogIn(), absl::OkStatus());
  EXPECT_THAT(acme.contact_error().ToString(), HasSubstr("forbidden domain"));
}

TEST_F(AcmeTest, AFailedFinalizationShowsTheOrdersError) {
  pages_["/order"] = R"({"status":"invalid","error":{"detail":"CAA forbids it"}})";
  const absl::Status status = acme_.Complete("/order", "", nullptr).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
  EXPECT_THAT(status.ToString(), HasSubstr("CAA forbids it"));
}

TEST_F(AcmeTest, AnOrderNamesItsPredecessorUnlessTheCaRefusesThat) {
  EXPECT_EQ(acme_.Order("a.example", "free").value_or(""), "/order");
  EXPECT_THAT(posts_.back(), HasSubstr(R"("replaces":"free")"));
  EXPECT_EQ(acme_.Order("a.example", "taken").value_or(""), "/order");
  EXPECT_THAT(posts_.back(), ::testing::Not(HasSubstr("replaces")));
}

TEST_F(AcmeTest, HttpStandsInForAFailingDnsProvider) {
  int withdrawn = 0;
  const web::Acme::DnsChallenge dns{[](const std::string&) { return absl::UnknownError("down"); },
                                    [&](const std::string&) { ++withdrawn; }};
  EXPECT_EQ(acme_.Complete("/order", "", &dns).status(), absl::OkStatus());
  EXPECT_EQ(posts_.back(), "/challenge/http {}");
  EXPECT_EQ(withdrawn, 1);  // The provider may have added the record before it failed.
}

TEST_F(AcmeTest, TheRecordOfAnOpenOrderStays) {
  int withdrawn = 0;
  const auto publish = [this](const std::string&) {
    is_down_ = true;
    return absl::OkStatus();
  };
  const web::Acme::DnsChallenge dns{publish, [&](const std::string&) { ++withdrawn; }};
  EXPECT_TRUE(absl::IsUnavailable(acme_.Complete("/order", "", &dns).status()));
  EXPECT_EQ(withdrawn, 0);
}

TEST_F(AcmeTest, OnlyARefusalCanDelayAnOrderForLong) {
  headers_["retry-after"] = "86400";
  EXPECT_EQ(acme_.Order("a.example", std::nullopt).status(), absl::OkStatus());
  EXPECT_LT(acme_.retry_at(), absl::Now() + absl::Minutes(1));
  is_down_ = true;
  EXPECT_FALSE(acme_.Order("a.example", std::nullopt).ok());
  EXPECT_GT(acme_.retry_at(), absl::Now() + absl::Hours(23));
}

TEST_F(AcmeTest, ARenewalWindowMustEndAfterItsStart) {
  pages_["/info/a.b"] =
      R"({"suggestedWindow":{"start":"2027-01-01T00:00:00Z","end":"2027-01-03T00:00:00.5Z"}})";
  EXPECT_EQ(absl::ToUnixMillis(acme_.RenewalWindow("a.b").value().start), Utc("2027-01-01 00:00"));
  pages_["/info/a.b"] =
      R"({"suggestedWindow":{"start":"2027-01-01T00:00:00Z","end":"2027-01-01T00:00:00Z"}})";
  EXPECT_FALSE(acme_.RenewalWindow("a.b").ok());
}

TEST(RenewalIdTest, ItHasTheIssuersKeyAndTheSerialNumber) {
  const web::Key key = web::Key::Generate();
  const std::string authority = key.MakeAuthority({"test"}, absl::UnixEpoch());
  const auto bundle = web::ReadBundle(key.Issue(authority, "*.a.test", absl::UnixEpoch()).value());
  const std::vector<std::string> parts =
      absl::StrSplit(bundle.value().renewal_id.value_or(""), '.');
  // 20 and 16 bytes in base64url.
  EXPECT_THAT(parts, ElementsAre(::testing::SizeIs(27), ::testing::SizeIs(22)));
}

}  // namespace
}  // namespace keelson::edge
