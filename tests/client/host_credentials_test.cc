// Hosts of a cluster that call each other by their identities.
#include "client/keelson/host_credentials.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "client/keelson/identity.h"
#include "client/keelson/internal/identity_files.h"
#include "proto/etcd/rpc.grpc.pb.h"
#include "server/tls/certificate.h"
#include "server/tls/cluster_authority.h"
#include "server/tls/pem.h"
#include "tests/harness/temp_dir.h"

namespace keelson::client::internal {
namespace {

using ::testing::HasSubstr;

int64_t Now() { return absl::ToUnixSeconds(absl::Now()); }

// Says who calls.
class Mirror final : public etcdserverpb::Maintenance::Service {
  grpc::Status Status(grpc::ServerContext* context, const etcdserverpb::StatusRequest*,
                      etcdserverpb::StatusResponse* response) override {
    const HostCaller caller = CallerOf(*context->auth_context());
    response->set_version(absl::StrCat(caller.name, " ", caller.role));
    return grpc::Status::OK;
  }
};

class HostCredentialsTest : public ::testing::Test {
 protected:
  // As JoinCluster leaves it.
  TlsOptions Join(const std::string& name, const std::string& role,
                  const std::string& secret = "a-secret-of-the-hosts-in-this-test") {
    const server::ClusterAuthority authority(*server::ClusterSecret::Parse(secret), "clients", 3600,
                                             Now);
    const std::string directory = absl::StrCat(directory_.path(), "/", name);
    const std::string key = NewPrivateKey();
    const TlsOptions tls = TlsOfIdentity(directory);
    EXPECT_TRUE(CreatePrivateDirectory(directory).ok());
    EXPECT_TRUE(WriteFileAtomically(tls.key_file, key).ok());
    EXPECT_TRUE(WriteFileAtomically(tls.ca_file, authority.Trusted()).ok());
    const auto owner = server::KeyOf(key);
    EXPECT_TRUE(WriteFileAtomically(tls.cert_file, authority.Issue(name, role, owner->get())).ok());
    return tls;
  }

  void Serve(const TlsOptions& tls,
             std::function<absl::Status(const HostCaller& caller)> admit = nullptr) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", ServeAsHost(tls, std::move(admit)), &port_);
    builder.RegisterService(&mirror_);
    server_ = builder.BuildAndStart();
    ASSERT_NE(server_, nullptr);
  }

  // What the server says to a caller that looks for `host`, or why there is no answer.
  std::string Ask(const TlsOptions& tls, const std::string& host) const {
    grpc::ChannelArguments arguments;
    arguments.SetSslTargetNameOverride(HostServerName(host));
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    const auto channel =
        grpc::CreateCustomChannel(absl::StrCat("127.0.0.1:", port_), CallHosts(tls), arguments);
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(5));
    etcdserverpb::StatusResponse response;
    const grpc::Status status = etcdserverpb::Maintenance::NewStub(channel)->Status(
        &context, etcdserverpb::StatusRequest(), &response);
    return status.ok() ? response.version() : absl::StrCat("refused: ", status.error_message());
  }

  const keelson::testing::TempDir directory_;
  Mirror mirror_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(HostCredentialsTest, EachKnowsWhoTheOtherIs) {
  Serve(Join("h1", "host"));
  EXPECT_EQ(Ask(Join("h2", "host"), "h1"), "h2 host");
  EXPECT_EQ(Ask(Join("h3", "manager"), "h1"), "h3 manager");
  EXPECT_EQ(Ask(Join("anna", "admin"), "h1"), "anna admin");
  EXPECT_EQ(Ask(Join("eve", "user"), "h1"), "eve user");
  EXPECT_THAT(Ask(Join("h2", "host"), "h9"), HasSubstr("refused")) << "it is another host";
}

TEST_F(HostCredentialsTest, AKeyThatWasRevokedIsRefused) {
  const TlsOptions anna = Join("anna", "admin");
  const auto key = server::KeyOf(*ReadFileContent(anna.key_file));
  const std::string revoked = absl::BytesToHexString(server::DigestOf(key->get()));
  Serve(Join("h1", "host"), [revoked](const HostCaller& caller) {
    return caller.key == revoked ? absl::UnauthenticatedError("anna has left") : absl::OkStatus();
  });
  EXPECT_EQ(Ask(anna, "h1"), "refused: anna has left");
  EXPECT_EQ(Ask(Join("h2", "host"), "h1"), "h2 host");
}

TEST_F(HostCredentialsTest, AHostOfAnotherClusterIsRefused) {
  Serve(Join("h1", "host"));
  EXPECT_THAT(Ask(Join("h2", "host", "the-secret-of-quite-another-cluster"), "h1"),
              HasSubstr("refused"));
}

TEST_F(HostCredentialsTest, AManagerIsFoundAsAHostToo) {
  Serve(Join("h1", "manager"));
  EXPECT_EQ(Ask(Join("h2", "host"), "h1"), "h2 host");
}

}  // namespace
}  // namespace keelson::client::internal
