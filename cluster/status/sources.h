// The parts of ProblemsOf. Each appends to `out`.
#pragma once

#include "cluster/status/problem.h"

namespace keelson::status {

// The alert waits this long for work that is often slow, and that has interrupted no service.
inline constexpr model::Millis kSlowWorkAlertAfter = 600'000;

void AddStoreProblems(const model::ClusterView& view, const Observations& observed, Problems& out);
void AddHostProblems(const model::ClusterView& view, model::Millis now, Problems& out);
void AddApplicationProblems(const model::ClusterView& view, model::Millis now, Problems& out);
void AddVolumeProblems(const model::ClusterView& view, const Observations& observed, Problems& out);
void AddBackupProblems(const model::ClusterView& view, model::Millis now, Problems& out);
// REQUIRES: `out` has the problems of hosts and applications.
void AddRouteProblems(const model::ClusterView& view, model::Millis now, Problems& out);
void AddRegistryProblems(const model::ClusterView& view, const Observations& observed,
                         Problems& out);

// Quotes a name for a command in an advice, if a shell needs that.
std::string ShellWord(const std::string& text);

}  // namespace keelson::status
