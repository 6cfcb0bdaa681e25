#include "kvctl/apps/second_writers.h"

#include <ostream>

#include "cluster/control/deploy_view.h"

namespace keelson::kvctl {

std::vector<control::SecondWriter> FindSecondWriters(const Session& session,
                                                     const model::ApplicationSpec& application,
                                                     const std::set<std::string>& services) {
  if (application.volumes.empty()) return {};
  control::Context quiet = session.context();
  quiet.on_progress = nullptr;
  const auto view = control::ReadForDeployment(quiet, {.application = application}).Get();
  if (!view.ok()) return {};
  std::vector<control::SecondWriter> writers = control::SecondWritersOf(*view, application);
  std::erase_if(writers, [&services](const auto& one) { return !services.contains(one.service); });
  return writers;
}

void WarnOfSecondWriters(const Invocation& invocation,
                         const std::vector<control::SecondWriter>& writers) {
  for (const control::SecondWriter& writer : writers) {
    invocation.err() << "Warning: " << writer.service << " would write to the volume "
                     << writer.volume << " beside " << writer.first
                     << ". Two writers corrupt a database. To avoid that, mount it with `:ro`, or "
                        "give the volume another `name`.\n";
  }
}

}  // namespace keelson::kvctl
