// A proxy such as Traefik finds containers through the engine's socket, so it sees only those of
// its own host. The services of other applications that share a network with it run there, too.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/app_task.h"

namespace keelson::schedule {

// The services that keep their application on one host because they mount the socket.
class SocketReaders {
 public:
  // `view` outlives it.
  explicit SocketReaders(const model::ClusterView& view) : view_(view) { Refresh(); }

  // Reads the changes of the view. Returns whether an application with a reader has changed.
  bool Refresh();

  // The reader of another application that shares a network with the service. The most likely proxy
  // goes first. Nothing if the service is meant to spread.
  std::optional<model::ServiceId> ReaderOf(const model::AppId& app,
                                           const model::ServiceSpec& spec) const;

  // The live host on which the reader's container stays.
  std::optional<std::string> HostOf(const model::ServiceId& reader) const;

  // Whether the reader is about to leave `host`, or waits for it, and has no other host yet.
  bool IsLeaving(const model::ServiceId& reader, const std::string& host) const;

  // The usable host with the most containers that the reader is to see.
  std::optional<std::string> HostOfReadersClients(const model::ServiceId& reader) const;

 private:
  void Read(const model::AppId& app);

  const model::ClusterView& view_;
  model::ChangeLog::Mark mark_;
  using Specs = std::map<std::string, model::Shared<model::ServiceSpec>>;  // by service
  std::map<model::AppId, Specs> readers_;  // most applications have none
};

// Whether the service has the settings by which proxies find containers.
bool AsksForProxy(const model::ServiceSpec& spec);

}  // namespace keelson::schedule
