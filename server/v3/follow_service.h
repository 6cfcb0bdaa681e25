// The service keelson.v1.Follow: the mode of the cluster, and the entries of `kvctl follow`.
#pragma once

namespace keelson::server {

class Methods;
class Node;

void AddFollowService(Node& node, Methods& methods);

}  // namespace keelson::server
