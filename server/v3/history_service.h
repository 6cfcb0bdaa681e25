// keelson.v1.History: the times and authors of revisions, and reverts.
#pragma once

#include <memory>

#include "server/seams/beside.h"

namespace keelson::v1 {
class RevertRequest;
class RevisionAtRequest;
class StampsRequest;
}  // namespace keelson::v1

namespace keelson::server {

class Call;
class Methods;
class Node;

// Loop thread only.
class HistoryService {
 public:
  // `node` outlives the service.
  explicit HistoryService(Node& node) : node_(node) {}
  void AddTo(Methods& methods);

 private:
  using CallPtr = std::shared_ptr<Call>;

  void Stamps(const CallPtr& call, const v1::StampsRequest& request);
  void RevisionAt(const CallPtr& call, const v1::RevisionAtRequest& request);
  void Revert(const CallPtr& call, const v1::RevertRequest& request);
  void Preview(const CallPtr& call, const v1::RevertRequest& request);
  void Propose(const CallPtr& call, const v1::RevertRequest& request);

  Node& node_;
  Lifetime lifetime_;
};

}  // namespace keelson::server
