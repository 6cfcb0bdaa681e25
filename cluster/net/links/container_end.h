// Ends the programs of a container without its engine, which may be the one that hangs.
#pragma once

#include <map>
#include <set>
#include <string>

namespace keelson::net {

// Returns the processes that the kernel counts to the containers with these ids, each with its id.
std::map<int, std::string> ProcessesOf(const std::set<std::string>& containers);

// Kills all processes that the kernel counts to the container with this id, and returns whether
// there were any.
bool EndContainer(const std::string& container);

}  // namespace keelson::net
