// Changes what the cluster is to run of an application.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "cluster/model/records.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// What the store has of an application.
struct StoredApplication {
  model::Wanted wanted = {};
  model::Status status = {};
  std::map<int64_t, model::Release> releases = {};
  int64_t mod_revision = 0;  // of what is wanted; 0: there is none

  // The application as it is wanted; null if there is none.
  const JsonValue* application() const;
};

absl::StatusOr<StoredApplication> ReadApplication(const client::Kv& kv, const std::string& app);

using WantedChange = std::function<void(model::Wanted& wanted, const StoredApplication& stored)>;

// Changes what is wanted by `change`, and makes `application` a release if it is one and differs
// from the last. Fails if there is no such application, or somebody else changed it meanwhile.
absl::StatusOr<model::Wanted> ChangeApplication(const Invocation& invocation,
                                                const std::string& app,
                                                const JsonValue* application,
                                                const WantedChange& change);

// The same for the application that a command is about, and waits until it has come true.
ExitCode ChangeAndFollow(Invocation& invocation, const WantedChange& change);

}  // namespace keelson::kvctl
