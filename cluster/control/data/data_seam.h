// The interface through which use cases read a project's data and send it to the agents. The rules
// of seams.h apply.
#pragma once

#include <string>
#include <vector>

#include "cluster/api/data_client.h"
#include "cluster/control/seams.h"

namespace keelson::control {

// Only Scan works for a user who cannot talk to the agents. cluster/api/data_client.h describes the
// other calls.
class DataAccess {
 public:
  virtual ~DataAccess() = default;

  // Lists a directory or file of the user's machine.
  virtual Future<content::Manifest> Scan(std::string path, TransferCallback progress) = 0;

  virtual Future<content::Outcome> SendContent(api::HostAddress host, api::ContentOffer offer,
                                               TransferCallback progress) = 0;
  virtual Future<Done> CreateVolume(api::HostAddress host, api::VolumeCreation volume) = 0;
  virtual Future<std::vector<api::ComposeMount>> ListComposeMounts(api::HostAddress host, AppId app,
                                                                   api::ComposeAction action) = 0;
};

}  // namespace keelson::control
