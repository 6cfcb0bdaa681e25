#include "kvctl/apps/edit_warning.h"

#include <ostream>

#include "cluster/control/data/undelivered_edits.h"

namespace keelson::kvctl {

void WarnOfUndeliveredEdits(const Session& session, const Target& target) {
  if (!target.project) return;
  const Invocation& invocation = session.invocation();
  auto package = compose::Pack(*target.project, *compose::DiskFiles(invocation.in()));
  if (!package.ok()) return;
  const auto compared = control::ReportUndeliveredEdits(session.context(), *std::move(package),
                                                        target.selection.services)
                            .Get();
  if (compared.ok()) return;
  invocation.err() << "Warning: the mounted files were not compared with the deployed ones: "
                   << compared.status().message() << "\n";
}

}  // namespace keelson::kvctl
