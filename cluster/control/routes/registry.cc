#include "cluster/control/routes/registry.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/await.h"
#include "client/keelson/range_reader.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/codec.h"
#include "cluster/registry/layouts.h"
#include "cluster/registry/template.h"

namespace keelson::control {
namespace {

using registry::Layout;
using OptionalPrefix = std::optional<std::string>;

Future<int64_t> CountExported(const Context& context, std::string root) {
  KEELSON_AWAIT_VALUE(
      found, context.client.kv().GetAsync(client::KeyRange::Prefix(root), {.count_only = true}));
  co_return found.count;
}

Future<OptionalPrefix> ChoosePrefix(const Context& context, const Layout& layout,
                                    std::string choice, OptionalPrefix current,
                                    bool has_permissions) {
  if (choice == "off") co_return OptionalPrefix();
  if (choice == "on")
    choice = absl::StrCat(has_permissions ? registry::kOwnExports : "", layout.usual_prefix);
  const std::string prefix(absl::StripSuffix(choice, "/"));
  if (!registry::IsExportPrefix(prefix) ||
      (has_permissions && !prefix.starts_with(registry::kOwnExports))) {
    co_return Refused(absl::InvalidArgumentError(absl::StrCat(
        "the export ", layout.name, " must be on, off, or a prefix ",
        has_permissions
            ? absl::StrCat("below ", registry::kOwnExports, "/, since permissions are on")
            : "that begins with / and lies outside /keelson/")));
  }
  KEELSON_AWAIT_VALUE(keys, CountExported(context, prefix + layout.root));
  if (keys == 0 || current == prefix) co_return OptionalPrefix(prefix);
  co_return Refused(absl::FailedPreconditionError(
      absl::StrCat("the export could overwrite the keys below ", prefix, layout.root, " (", keys,
                   "); delete them first, or choose another prefix")));
}

Future<std::set<std::string>> KeysBelow(const Context& context, std::string prefix) {
  std::set<std::string> keys;
  client::RangeReader reader(context.client.kv(), client::KeyRange::Prefix(prefix),
                             {.keys_only = true});
  while (!reader.done()) {
    KEELSON_AWAIT_VALUE(page, reader.NextAsync());
    for (client::KeyValue& pair : page) keys.insert(std::move(pair.key));
  }
  co_return std::move(keys);
}

// Deletes `keys` and all marked ones, except those of the present exports. A later call thus
// completes one that was interrupted.
Future<Done> RemoveFormerExports(const Context& context, model::RegistrySetting setting,
                                 std::set<std::string> keys) {
  const std::string marks = registry::kExportMarks;
  KEELSON_AWAIT_VALUE(marked, KeysBelow(context, marks + "/"));
  for (const std::string& mark : marked) keys.insert(mark.substr(marks.size()));
  for (const std::string& key : keys) {
    const bool is_exported = absl::c_any_of(registry::kLayouts, [&](const Layout& layout) {
      const OptionalPrefix& prefix = setting.*layout.prefix;
      return prefix && key.starts_with(*prefix + layout.root);
    });
    if (is_exported || !registry::IsExportPrefix(key)) continue;
    client::Txn txn;
    txn.Then(client::Op::Delete(client::KeyRange::Key(key)))
        .Then(client::Op::Delete(client::KeyRange::Key(marks + key)));
    KEELSON_AWAIT_OK(context.client.kv().CommitAsync(txn));
  }
  co_return Done();
}

Future<Done> AwaitExport(const Context& context, const Layout& layout, std::string prefix) {
  const UnderWay incomplete{
      .timeout = absl::Seconds(20),
      .error = absl::DeadlineExceededError(
          absl::StrCat("the setting is stored, but the keys below ", prefix,
                       " are incomplete; the scheduler leader writes them, so check its log"))};
  const auto exported = [&](const model::ClusterView& view) -> Future<GoalState> {
    KEELSON_AWAIT_VALUE(keys, KeysBelow(context, prefix + layout.root));
    const auto is_stored = [&keys](const auto& pair) { return keys.contains(pair.first); };
    if (view.scheduler() &&
        absl::c_all_of(layout.KeysOf(registry::CatalogOf(view), prefix), is_stored))
      co_return Reached();
    co_return incomplete;
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_OK(watch.WaitFor(exported));
  co_return Done();
}

bool UsesDiscoveryKeys(const model::ServiceSpec& spec) {
  return spec.create_only || !spec.templates.empty() || !spec.neighbours.empty() ||
         !spec.registry_links.empty() || spec.listing != model::ListingSpec();
}

}  // namespace

absl::Status CheckDiscoveryKeys(const model::ClusterView& view,
                                const model::ApplicationSpec& application) {
  for (const auto& [service, spec] : application.services) {
    if (!UsesDiscoveryKeys(*spec)) continue;
    for (const model::TemplateSpec& file : spec->templates) {
      const auto parsed = registry::Template::Parse(file.text);
      const absl::Status status = parsed.ok() ? parsed->CheckForApplication() : parsed.status();
      if (status.ok()) continue;
      return Refused(absl::InvalidArgumentError(absl::StrCat(
          service, ": the template of the config ", file.name, ": ", status.message())));
    }
    for (const auto& [name, host] : view.hosts()) {
      if (!host.info || host.info->features.contains(model::kRegistryFeature)) continue;
      return Refused(absl::FailedPreconditionError(
          absl::StrCat(service,
                       " uses x-service, x-external-links, x-template, x-placement or "
                       "x-create-only, which the agent of ",
                       name, " would ignore; upgrade or remove that host")));
    }
  }
  return absl::OkStatus();
}

Future<model::RegistrySetting> ConfigureRegistry(const Context& context, RegistryChange change,
                                                 bool has_permissions) {
  const std::string key = model::RegistrySetting::kKeys;
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  const auto* const stored = view.records().Find<model::RegistrySetting>({});
  model::RegistrySetting setting = stored != nullptr ? *stored : model::RegistrySetting();
  if (change.exports.empty() && !change.meta_variables) co_return setting;
  setting.meta_variables = change.meta_variables.value_or(setting.meta_variables);
  std::set<std::string> former;  // A leader of an earlier version does not mark its keys.
  for (const Layout& layout : registry::kLayouts) {
    if (!change.exports.contains(layout.name)) continue;
    OptionalPrefix& prefix = setting.*layout.prefix;
    KEELSON_AWAIT_VALUE(chosen, ChoosePrefix(context, layout, change.exports[layout.name], prefix,
                                             has_permissions));
    if (prefix && prefix != chosen) {
      for (const auto& pair : layout.KeysOf(registry::CatalogOf(view), *prefix))
        former.insert(pair.first);
    }
    prefix = chosen;
  }
  const std::string one = setting.registrator.value_or("one") + "/",
                    other = setting.skydns.value_or("other") + "/";
  if (one.starts_with(other) || other.starts_with(one))
    co_return Refused(absl::InvalidArgumentError("the prefixes of the two exports overlap"));
  client::Txn txn;
  txn.If(client::Compare::ModRevision(key).Equals(view.RevisionOf(key)));
  txn.Then(client::Op::Put(key, model::EncodeText(setting)));
  KEELSON_AWAIT_VALUE(written, context.client.kv().CommitAsync(txn));
  if (!written.succeeded)
    co_return Refused(absl::AbortedError("another user has just changed the setting; try again"));
  if (!change.exports.empty())
    KEELSON_AWAIT_OK(RemoveFormerExports(context, setting, std::move(former)));
  for (const Layout& layout : registry::kLayouts) {
    if (setting.*layout.prefix)
      KEELSON_AWAIT_OK(AwaitExport(context, layout, *(setting.*layout.prefix)));
  }
  co_return setting;
}

}  // namespace keelson::control
