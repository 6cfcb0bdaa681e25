// The commands of four letters that monitoring sends in place of a first message.
#pragma once

#include <string>
#include <string_view>

#include "server/zookeeper/context.h"

namespace keelson::server::zookeeper {

bool IsFourLetterWord(std::string_view bytes);

// Returns the whole response. No command shows a path, a session or a client's address.
std::string RunFourLetterWord(std::string_view word, Context& context);

}  // namespace keelson::server::zookeeper
