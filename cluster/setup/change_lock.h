// Lets the commands that change machines take turns. Two at once would each choose the members
// without the other's machines, or restart two members together.
#pragma once

#include <memory>

#include "client/keelson/recipes/lease_session.h"
#include "client/keelson/recipes/lock.h"
#include "cluster/setup/store.h"

namespace keelson::setup {

class ChangeLock {
 public:
  // Waits until no other kvctl holds the lock; that of a killed one ends after 10 s. It continues
  // without the lock if the store accepts no write, because the command may be the remedy.
  ChangeLock(const Context& context, const client::Client& client);

 private:
  std::unique_ptr<client::recipes::LeaseSession> session_;
  std::unique_ptr<client::recipes::Lock> lock_;
};

}  // namespace keelson::setup
