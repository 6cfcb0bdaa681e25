// keelson.v1.Traffic: measures the heaviest clients and prefixes.
#pragma once

namespace keelson::server {

class Methods;
class Node;

// Counts the calls of all methods that were added before. `node` must outlive `methods`.
void AddTrafficService(Node& node, Methods& methods);

}  // namespace keelson::server
