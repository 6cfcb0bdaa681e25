// keelson.v1.Upgrade: reports and ends the hold on the cluster's version.
#pragma once

namespace keelson::server {

class Methods;
class Node;

// `node` must outlive `methods`. Loop thread only.
void AddUpgradeService(Node& node, Methods& methods);

}  // namespace keelson::server
