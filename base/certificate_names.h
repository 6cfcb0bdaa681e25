// The names in a certificate, read and matched as Go's crypto/x509 does.
#pragma once

#include <string>

#include "base/ssl_handles.h"

namespace keelson {

// Returns the last common name of the subject; "" if there is none, or if it is not text.
std::string CommonNameOf(const X509* certificate);

// Returns whether the certificate is for `host`, a name or an IP address without brackets. Only
// subject alternative names count. A wildcard stands for exactly the first label, and `host` may
// end in a dot.
bool IsFor(const X509* certificate, const std::string& host);

// Returns whether the certificate has no alternative names, and its common name matches `host`.
bool IsForByCommonName(const X509* certificate, const std::string& host);

bool IsIpAddress(const std::string& host);

// Returns `host` as TLS announces it. Go's servers refuse a name that ends in a dot.
std::string WithoutFinalDot(std::string host);

}  // namespace keelson
