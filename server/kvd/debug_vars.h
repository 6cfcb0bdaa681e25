// The page /debug/vars.
#pragma once

#include <string>

namespace keelson::server {

class Node;
struct KvdFlags;

// A JSON object with what etcd's tools look for there, and the flags that `kvctl member replace`
// gives to a new member. Loop thread only.
std::string DebugVarsText(const Node& node, const KvdFlags& flags);

}  // namespace keelson::server
