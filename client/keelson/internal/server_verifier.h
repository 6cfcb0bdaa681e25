// Verifies a server's certificate in the place of gRPC, by the rules of etcd's clients.
#pragma once

#include <memory>
#include <string>

namespace grpc::experimental {
class CertificateVerifier;
}

namespace keelson::client::internal {

// The verifier checks the chain and the name. It reads `ca_file` for each connection, and keeps the
// previous CAs while the file is unusable. If `ca_file` is empty, it trusts the system's CAs.
std::shared_ptr<grpc::experimental::CertificateVerifier> MakeServerVerifier(std::string ca_file);

}  // namespace keelson::client::internal
