// Mutual TLS between the hosts of a cluster, for a gRPC service of your own. Both sides use their
// identities (identity.h). The header only declares gRPC's types: include gRPC to use the results.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "client/keelson/options.h"

namespace grpc {
class AuthContext;
class ChannelCredentials;
class ServerCredentials;
}  // namespace grpc

namespace keelson::client {

// A caller, as its certificate names it. The name and the role are empty for a member of the store.
struct HostCaller {
  std::string name;
  std::string role;  // "host", "manager", "admin" or "user"
  std::string key;   // SHA-256 of its public key in hexadecimal, as revocations name it
};

// Returns the caller of a call to a server that uses ServeAsHost.
HostCaller CallerOf(const grpc::AuthContext& context);

// Returns server credentials that admit only callers with a certificate of the cluster. `tls` is
// Identity::tls; its files are read again every few seconds. If `admit` returns an error, the call
// fails with that error. `admit` runs on any thread and must not block.
std::shared_ptr<grpc::ServerCredentials> ServeAsHost(
    const TlsOptions& tls, std::function<absl::Status(const HostCaller& caller)> admit = nullptr);

// Returns credentials for channels to other hosts. Each channel also needs the name of its host:
// arguments.SetSslTargetNameOverride(HostServerName("h2")).
std::shared_ptr<grpc::ChannelCredentials> CallHosts(const TlsOptions& tls);

// Returns the server name in the certificate of the host `name`.
std::string HostServerName(const std::string& name);

}  // namespace keelson::client
