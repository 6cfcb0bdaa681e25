#include "kvctl/apps/second_writers.h"

#include <ostream>

#include "cluster/control/deploy_view.h"

namespace keelson::kvctl {

std::vector<control::SecondWriter> FindSecondWriters(
    const Session& session, const compose::Package& package, const std::set<std::string>& services,
    std::shared_ptr<const model::ClusterView>* reusable) {
  if (package.application.volumes.empty()) return {};
  control::Context quiet = session.context();
  quiet.on_progress = nullptr;
  auto view = control::ReadForDeployment(quiet, package).Get();
  if (!view.ok()) return {};
  std::vector<control::SecondWriter> writers = control::SecondWritersOf(*view, package.application);
  std::erase_if(writers, [&services](const auto& one) { return !services.contains(one.service); });
  if (reusable != nullptr && writers.empty() && view->unreadable().empty())
    *reusable = std::make_shared<model::ClusterView>(*std::move(view));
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
