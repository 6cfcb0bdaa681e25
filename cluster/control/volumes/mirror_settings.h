// The number of copies of an application's volumes (docs/data/copies.md).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Receives a sentence whenever the state of a wait changes.
using CopyProgress = std::function<void(const std::string& text)>;

Future<int64_t> ReadDefaultCopies(const Context& context);
Future<Done> SetDefaultCopies(const Context& context, int64_t count);

// If the package names no number of copies or no size, takes those that the application has, or
// else the cluster's default.
Future<Done> ResolveCopies(const Context& context, const model::ClusterView& view,
                           compose::Package* package);
// Refuses a resolved package whose copies the cluster cannot provide.
absl::Status CheckCopies(const model::ClusterView& view, const compose::Package& package);

// Returns what the user should know once the goal status::Mirrored is reached.
std::vector<std::string> CopyNoticesOf(const model::ClusterView& view, const AppId& app);
// Waits for that goal.
Future<Done> WaitForCopies(const Context& context, AppId app, CopyProgress progress);

}  // namespace keelson::control
