#include "cluster/ingress/renewals.h"

#include "cluster/ingress/name_probe.h"
#include "cluster/model/dns_records.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

class RenewalsTest : public ::testing::Test {
 protected:
  static constexpr char kHost[] = "www.a.example";
  static constexpr char kWildcard[] = "*.a.example";
  static constexpr char kOtherCa[] = "https://other.example";
  static constexpr model::Millis kDay = 86'400'000;

  RenewalsTest() { AddRoute(kHost); }

  void AddRoute(const std::string& host) {
    view_.Store({host}, model::Route{model::AppId("shop"), "web", {.host = host, .port = 80}});
  }
  std::vector<std::string> DueOn(int64_t day) const {
    return ingress::DueCertificates(view_, day * kDay);
  }
  std::string ServerOn(int64_t day) const {
    return ingress::SettingForRenewal(IngressSettingOf(view_), issued_, day * kDay).acme_url;
  }

  View view_;
  model::Certificate issued_{.for_hosts = model::SealedValue(),
                             .acme_url = model::IngressSetting().acme_url,
                             .expires = 90 * kDay,
                             .order_server = model::IngressSetting().acme_url};
};

TEST_F(RenewalsTest, AValidCertificateStaysWithItsCaUntilAUserAsks) {
  view_.Store({kHost}, issued_);
  view_.Store({}, model::IngressSetting{.acme_url = kOtherCa});
  EXPECT_THAT(DueOn(1), IsEmpty());
  EXPECT_THAT(DueOn(60), ElementsAre(kHost));
  EXPECT_EQ(ServerOn(60), issued_.acme_url);
  EXPECT_EQ(ServerOn(90), kOtherCa);

  issued_.renew = true;  // From before the change.
  EXPECT_EQ(ServerOn(1), issued_.acme_url);
  issued_.order_server = kOtherCa;
  EXPECT_EQ(ServerOn(1), kOtherCa);
  issued_.error = "the other CA refuses";
  EXPECT_EQ(ServerOn(1), kOtherCa);
  EXPECT_EQ(ServerOn(60), issued_.acme_url);
}

TEST_F(RenewalsTest, TheWildcardOfAnotherCaReplacesNoValidCertificate) {
  view_.Store({kHost}, issued_);
  model::Certificate wildcard = issued_;
  wildcard.acme_url = kOtherCa;
  wildcard.begins = kDay;
  wildcard.expires = 91 * kDay;
  view_.Store({kWildcard}, wildcard);
  EXPECT_EQ(CertificateNameFor(view_, kHost), kHost);
  EXPECT_THAT(DueOn(60), ElementsAre(kHost));
}

TEST_F(RenewalsTest, TheCertificateOfAStagingServerIsReplacedAtOnce) {
  issued_.acme_url = issued_.order_server = "https://acme-staging.example";
  view_.Store({kHost}, issued_);
  EXPECT_THAT(DueOn(1), ElementsAre(kHost));
}

TEST_F(RenewalsTest, AnAttemptIsRepeatedAtOnceIfTheCredentialsHaveChangedWhileItFailed) {
  ingress::TriedCredentials tried{{kHost, ingress::CredentialsRevision(view_)}};
  view_.Store({}, model::IngressSetting());
  issued_.error = "the CA wants a binding";
  issued_.retry_at = 2 * kDay;
  view_.Store({kHost}, issued_);
  EXPECT_THAT(ingress::DueCertificates(view_, kDay, tried), ElementsAre(kHost));
  tried[kHost] = ingress::CredentialsRevision(view_);
  EXPECT_THAT(ingress::DueCertificates(view_, kDay, tried), IsEmpty());
}

TEST_F(RenewalsTest, TheCaMayAdvanceARenewalButHardlyDelayIt) {
  issued_.advised = 10 * kDay;
  view_.Store({kHost}, issued_);
  EXPECT_THAT(ingress::AdvisableCertificates(view_, 9 * kDay), ElementsAre(kHost));
  EXPECT_THAT(DueOn(9), IsEmpty());
  EXPECT_THAT(DueOn(10), ElementsAre(kHost));
  issued_.advised = 100 * kDay;
  view_.Store({kHost}, issued_);
  EXPECT_THAT(DueOn(65), ElementsAre(kHost));
}

TEST_F(RenewalsTest, AnOrderIsGivenUpAfterAnHour) {
  issued_.order = "https://ca.example/order/1";
  issued_.order_since = 0;
  EXPECT_FALSE(ingress::HasStuckOrder(issued_, kDay / 25));
  EXPECT_TRUE(ingress::HasStuckOrder(issued_, kDay / 23));
}

TEST_F(RenewalsTest, NamesBelowAWildcardCostNoOrder) {
  AddRoute(kWildcard);
  AddRoute("deeper.www.a.example");
  EXPECT_THAT(DueOn(0), ElementsAre(kWildcard, "deeper.www.a.example"));
  view_.Store({kWildcard}, issued_);
  EXPECT_EQ(CertificateNameFor(view_, kHost), kWildcard);
  EXPECT_THAT(DueOn(60), ElementsAre(kWildcard, "deeper.www.a.example"));
}

TEST_F(RenewalsTest, AWildcardIsRenewedAsLongAsItServesAName) {
  view_.Store({kWildcard}, issued_);
  EXPECT_THAT(DueOn(60), ElementsAre(kWildcard));
  EXPECT_THAT(ingress::UselessCertificates(view_, 91 * kDay), IsEmpty());
}

TEST_F(RenewalsTest, AFailingWildcardLetsNoOtherNameExpire) {
  AddRoute(kWildcard);
  view_.Store({kWildcard},
              model::Certificate{
                  .error = "no zone", .retry_at = 99 * kDay, .order_server = issued_.order_server});
  EXPECT_THAT(DueOn(0), ElementsAre(kHost));

  model::Certificate failing = issued_;
  failing.error = "no zone";
  failing.retry_at = 99 * kDay;
  view_.Store({kWildcard}, failing);
  EXPECT_THAT(DueOn(74), IsEmpty());
  EXPECT_THAT(DueOn(76), ElementsAre(kHost));
  issued_.expires += 76 * kDay;
  view_.Store({kHost}, issued_);
  EXPECT_EQ(CertificateNameFor(view_, kHost), kHost);
}

TEST_F(RenewalsTest, AnOwnCertificateIsRenewedWhileAWildcardHasNone) {
  AddRoute(kWildcard);
  view_.Store({kHost}, issued_);
  EXPECT_THAT(DueOn(60), ::testing::UnorderedElementsAre(kWildcard, kHost));
}

TEST_F(RenewalsTest, ANewZoneEndsThePauseAfterAFailure) {
  view_.Store({kHost}, model::Certificate{
                           .error = "no", .retry_at = kDay, .order_server = issued_.order_server});
  EXPECT_THAT(DueOn(0), IsEmpty());
  view_.Store({"a.example"}, model::DnsZone());
  EXPECT_THAT(DueOn(0), ElementsAre(kHost));
}

class NameProbeTest : public ::testing::Test {
 protected:
  static constexpr char kPath[] = "://a.example/.well-known/acme-challenge/token";

  // An address without a response in `responses_` is silent.
  std::string Probe(const std::vector<std::string>& addresses) {
    const ingress::ProbeNetwork network{
        .resolve = [&](const std::string&) { return addresses; },
        .has_route_to = [](const std::string& address) { return address != "2001:db8::1"; },
        .fetch = [this](const web::Request& request) -> absl::StatusOr<web::Response> {
          const auto found = responses_.find({request.address.value_or(""), request.url});
          if (found == responses_.end()) return absl::UnavailableError("timeout");
          return found->second;
        }};
    return std::string(
        ingress::ProbeName({"a.example", "token", "key"}, hosts_, network).message());
  }

  const std::string http_ = std::string("http") + kPath;
  const std::string https_ = std::string("https") + kPath;
  const web::Response right_{.status = 200, .body = "token.key"};
  std::map<std::pair<std::string, std::string>, web::Response> responses_ = {
      {{"192.0.2.1", http_}, right_}};
  ingress::ProbedHosts hosts_;
};

TEST_F(NameProbeTest, ASilentAddressMayBelongToALostHost) {
  EXPECT_THAT(Probe({"192.0.2.2", "192.0.2.1"}), HasSubstr("192.0.2.2, where port 80 does not"));
  hosts_.some_are_lost = true;
  EXPECT_EQ(Probe({"192.0.2.2", "192.0.2.1"}), "");
  EXPECT_THAT(Probe({"192.0.2.2"}), HasSubstr("does not respond"));
}

TEST_F(NameProbeTest, TheHostsNeedNotReachAnIpv6Address) {
  EXPECT_EQ(Probe({"2001:db8::1", "2001:db8::2", "192.0.2.1"}), "");
  EXPECT_EQ(Probe({"2001:db8::1"}), "");
  responses_[{"2001:db8::2", http_}] = {.status = 404};
  EXPECT_THAT(Probe({"2001:db8::2", "192.0.2.1"}), HasSubstr("another server responds with 404"));
}

TEST_F(NameProbeTest, ItFollowsARedirectOnlyToTheWebsPorts) {
  responses_[{"192.0.2.1", http_}] = {.status = 301, .redirect = https_};
  EXPECT_THAT(Probe({"192.0.2.1"}), HasSubstr("redirects the challenge"));
  responses_[{"192.0.2.1", https_}] = right_;
  EXPECT_EQ(Probe({"192.0.2.1"}), "");

  responses_[{"192.0.2.1", http_}].redirect = "https://a.example:8443/";
  responses_[{"192.0.2.1", "https://a.example:8443/"}] = right_;
  EXPECT_THAT(Probe({"192.0.2.1"}), HasSubstr("redirects the challenge"));
}

}  // namespace
}  // namespace keelson::edge
