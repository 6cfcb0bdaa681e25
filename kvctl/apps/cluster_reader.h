// Reads what the store says of hosts and applications, at one revision.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/model/cluster_view.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// For who looks again and again.
class ClusterReader {
 public:
  // `app`: the application that matters. Who has rights to some alone sees that one, and those that
  // have containers.
  ClusterReader(const client::Client& client, std::string app)
      : client_(client), app_(std::move(app)) {}

  // Without a majority of members it is what one of them has.
  absl::StatusOr<model::ClusterView> Read();

 private:
  absl::Status ReadPlaces(int64_t* revision, model::ClusterView* view);
  absl::Status ReadApps(int64_t* revision, model::ClusterView* view);

  const client::Client& client_;
  const std::string app_;
  bool narrow_ = false;  // it may not read all
};

// A single look.
inline absl::StatusOr<model::ClusterView> ReadCluster(const client::Client& client,
                                                      const std::string& app = "") {
  return ClusterReader(client, app).Read();
}

// Tells on stderr how old what ReadCluster gives may be, if no majority vouches for it.
void TellAge(const Invocation& invocation);

// Reports that the store takes no change; where it has no majority, which members are missing and
// the way back.
ExitCode ReportStore(const Invocation& invocation, const absl::Status& status);

// The application that a command is about: -p, or what the compose file here is called.
absl::StatusOr<std::string> ProjectName(const Invocation& invocation);

// "3 min", "2 days"; "" for what has not begun.
std::string AgeOf(model::Millis since);

// Milliseconds since 1970.
model::Millis MillisNow();

}  // namespace keelson::kvctl
