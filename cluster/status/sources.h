// The parts of ProblemsOf. Each appends to `out`.
#pragma once

#include "cluster/status/problem.h"

namespace keelson::status {

void AddStoreProblems(const model::ClusterView& view, const Observations& observed, Problems& out);
void AddHostProblems(const model::ClusterView& view, model::Millis now, Problems& out);
void AddApplicationProblems(const model::ClusterView& view, model::Millis now, Problems& out);
void AddVolumeProblems(const model::ClusterView& view, const Observations& observed, Problems& out);
void AddBackupProblems(const model::ClusterView& view, model::Millis now, Problems& out);
void AddRouteProblems(const model::ClusterView& view, model::Millis now, Problems& out);
void AddRegistryProblems(const model::ClusterView& view, const Observations& observed,
                         Problems& out);

// Quotes a name for a command in an advice, if a shell needs that.
std::string ShellWord(const std::string& text);

}  // namespace keelson::status
