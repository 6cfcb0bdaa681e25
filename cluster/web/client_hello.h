// The first message of a TLS handshake, with which a probe makes a server respond.
#pragma once

#include <string>

namespace keelson::web {

std::string NewClientHello();

}  // namespace keelson::web
