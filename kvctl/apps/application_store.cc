#include "kvctl/apps/application_store.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/keelson/identity.h"
#include "client/keelson/range_reader.h"
#include "cluster/model/keys.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/rollout_watch.h"
#include "kvctl/cli/settings.h"

namespace keelson::kvctl {
namespace {

absl::Status Failed(absl::StatusCode code, const std::string& message) {
  return client::WithOutcome(absl::Status(code, message), client::Outcome::kFailed);
}

// Who types this, as the cluster knows them; "" for nobody in particular.
std::string OwnName(const Invocation& invocation) {
  const std::string directory = IdentityOf(invocation.flags());
  if (directory.empty()) return "";
  const auto identity = client::LoadIdentity(directory);
  return identity.ok() ? identity->name : "";
}

void Take(const client::KeyValue& pair, const std::string& app, StoredApplication* stored) {
  if (pair.key == model::WantedKey(app)) {
    stored->wanted = model::ReadWanted(pair.value);
    stored->mod_revision = pair.mod_revision;
  } else if (pair.key == model::StatusKey(app)) {
    stored->status = model::ReadStatus(pair.value);
  } else {
    int64_t number = 0;
    const auto parts = model::PartsOf(pair.key, model::ReleasesPrefix(app));
    if (parts.size() == 1 && absl::SimpleAtoi(parts[0], &number)) {
      stored->releases[number] = model::ReadRelease(pair.value);
    }
  }
}

}  // namespace

const JsonValue* StoredApplication::application() const {
  const auto found = releases.find(wanted.release);
  return found != releases.end() ? &found->second.application : nullptr;
}

absl::StatusOr<StoredApplication> ReadApplication(const client::Kv& kv, const std::string& app) {
  StoredApplication stored;
  // Whoever asks wants to change something: without a majority it is told soon.
  constexpr absl::Duration kPatience = absl::Seconds(3);
  client::RangeReader reader(kv, client::KeyRange::Prefix(absl::StrCat(model::kApps, app, "/")), {},
                             {.timeout = kPatience});
  while (!reader.done()) {
    const auto page = reader.Next();
    if (!page.ok()) return page.status();
    for (const client::KeyValue& pair : *page) Take(pair, app, &stored);
  }
  return stored;
}

absl::StatusOr<model::Wanted> ChangeApplication(const Invocation& invocation,
                                                const std::string& app,
                                                const JsonValue* application,
                                                const WantedChange& change) {
  const client::Kv kv = invocation.client().kv();
  const auto stored = ReadApplication(kv, app);
  if (!stored.ok()) return stored.status();
  if (stored->mod_revision == 0 && application == nullptr) {
    return Failed(absl::StatusCode::kNotFound, absl::StrCat("there is no application ", app,
                                                            "; `kvctl ls` lists those there are"));
  }
  client::Txn txn;
  txn.If(client::Compare::ModRevision(model::WantedKey(app)).Equals(stored->mod_revision));
  model::Wanted wanted = stored->wanted;
  const JsonValue* const known = stored->application();
  if (application != nullptr && known != nullptr && *known == *application) {
    // It may have failed, or have lost something since: whoever asks wants to see it well.
    ++wanted.attempt;
  } else if (application != nullptr) {
    wanted.release = stored->releases.empty() ? 1 : stored->releases.rbegin()->first + 1;
    const model::Release release{.number = wanted.release,
                                 .at = MillisNow(),
                                 .by = OwnName(invocation),
                                 .application = *application};
    txn.Then(client::Op::Put(model::ReleaseKey(app, release.number), model::ToJson(release)));
  }
  change(wanted, *stored);
  txn.Then(client::Op::Put(model::WantedKey(app), model::ToJson(wanted)));
  const auto done = kv.Commit(txn);
  if (!done.ok()) return done.status();
  if (done->succeeded) return wanted;
  return Failed(absl::StatusCode::kAborted,
                "somebody else changed the application meanwhile: look, and try again");
}

ExitCode ChangeAndFollow(Invocation& invocation, const WantedChange& change) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const auto wanted = ChangeApplication(
      invocation, *app, nullptr, [&change](model::Wanted& now, const StoredApplication& stored) {
        // So that it is judged whether this comes to a good end.
        ++now.attempt;
        change(now, stored);
      });
  if (!wanted.ok()) return ReportStore(invocation, wanted.status());
  return FollowRollout(invocation, *app, *wanted);
}

}  // namespace keelson::kvctl
