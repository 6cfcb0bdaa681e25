// keelson.v1.Backup: the applied log and hashes of the state, for `kvctl backup --follow`.
#pragma once

namespace keelson::server {

class Methods;
class Node;

// `node` must outlive `methods`. Loop thread only.
void AddBackupService(Node& node, Methods& methods);

}  // namespace keelson::server
