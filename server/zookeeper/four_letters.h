// The commands of four letters that monitoring sends in place of a first message.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "server/zookeeper/context.h"

namespace keelson::server::zookeeper {

bool IsFourLetterWord(std::string_view bytes);

struct FourLetterCommand {
  std::string_view word;
  bool shows_clients = false;  // `stat` and `cons` list addresses and sessions
};

// Calls `respond` with the whole response, at once or later. No command shows a path.
void RunFourLetterWord(const FourLetterCommand& command, Context& context,
                       std::function<void(const std::string&)> respond);

// Whether keys of other protocols have the tree's prefix, so that no session can be opened.
bool IsPrefixInUse(Node& node);

}  // namespace keelson::server::zookeeper
