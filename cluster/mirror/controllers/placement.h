// Which hosts suit a mirror and the services that use it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/model/mirror.h"

namespace keelson::mirror {

// One allocation without a host for each replica of the desired release, except global ones.
std::vector<model::Allocation> DesiredSlotsOf(const model::ClusterView& view,
                                              const model::AppId& app);

// The size that the application's users have asked for.
int64_t DesiredBytesOf(const model::ClusterView& view, const model::AppId& app);

// "512 MiB", "4 GiB"
std::string SizeText(int64_t bytes);

// Objections are parts of a sentence about the host: "is cordoned".
class MirrorPlacement {
 public:
  // All arguments outlive it.
  MirrorPlacement(const model::ClusterView& view, const std::string& name,
                  const model::Mirror& mirror);

  // Why the host cannot get an image of the mirror.
  std::optional<std::string> ImageObjection(const std::string& host) const;
  // Why a service could never run there: a constraint, or other data that it needs.
  std::optional<std::string> LastingObjection(const std::string& host) const;
  // Why the services could not start there now.
  std::optional<std::string> ServiceObjection(const std::string& host) const;
  // Why they could not start there after a fail-over, which ignores a drain and a cordon.
  std::optional<std::string> FailOverObjection(const std::string& host) const;

  // Whether the primary's engine has been down or its disk full for long, and no user of the
  // volumes still runs.
  bool AreServicesStranded() const;
  // Whether other hosts have long been unable to reach the users of the volumes, and no other data
  // keeps a part of their application on the primary.
  bool AreServicesIsolated() const;

  // Prefers a host on which the services can run, and then the one with the fewest images. The
  // error has the objection against each host.
  absl::StatusOr<std::string> ChooseCopy() const;
  // A host other than the primary on which the services can run. Prefers the copy.
  std::optional<std::string> ChoosePrimary() const;

 private:
  std::optional<std::string> ObjectionOfUsers(const std::string& host, bool ignores_drain) const;

  const model::ClusterView& view_;
  const std::string& name_;
  const model::Mirror& mirror_;
  const std::map<std::string, model::Volume> volumes_;
  std::vector<model::Allocation> users_;
};

}  // namespace keelson::mirror
