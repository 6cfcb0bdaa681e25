#include "cluster/control/routes/dns.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/codec.h"
#include "cluster/model/public_address.h"
#include "cluster/model/route_health.h"
#include "cluster/net/ipv4.h"
#include "cluster/web/http.h"

namespace keelson::control {
namespace {

// Such a text stays one word in a provider's input.
bool IsPlainWord(const std::string& text, absl::string_view others) {
  return !text.empty() && std::ranges::all_of(text, [others](char one) {
    return absl::ascii_isalnum(one) || absl::StrContains(others, one);
  });
}

std::optional<std::string> FaultOfZone(const std::string& name, const model::DnsZone& zone,
                                       const std::string& secret) {
  using Provider = model::DnsZone::Provider;
  if (!model::IsDomainName(name)) return "'" + name + "' is not a zone such as example.com";
  if (zone.provider == Provider::kCommand)
    return zone.command.empty() ? std::optional("--command is empty") : std::nullopt;
  if (zone.provider == Provider::kCloudflare) {
    const std::optional<std::string> host = web::HostOfUrl(zone.server);
    if (!host || (!zone.server.starts_with("https://") && host != "127.0.0.1"))
      return "--cloudflare-url must begin with https://";
    if (!IsPlainWord(secret, "-_")) return "the standard input must have only the API token";
    return std::nullopt;
  }
  if (!IsPlainWord(zone.server, "-.:") || zone.port < 1 || zone.port > 65535)
    return "--rfc2136 must have the form HOST or HOST:PORT";
  if (!IsPlainWord(zone.key_name, "-_.")) return "--key-name must be the name of the TSIG key";
  if (!IsPlainWord(zone.algorithm, "-")) return "--key-algorithm must be such as hmac-sha256";
  if (std::string bytes; !IsPlainWord(secret, "+/=") || !absl::Base64Unescape(secret, &bytes))
    return "the standard input must have only the secret of the TSIG key, in base64";
  return std::nullopt;
}

std::optional<std::string> FaultOfEntry(const model::ClusterView& view, const std::string& name,
                                        const model::EntryAddress& entry) {
  using Method = model::EntryAddress::Method;
  for (const std::string& host : entry.hosts) {
    if (!view.hosts().contains(host)) return "--hosts: there is no host " + host;
  }
  const std::optional<net::Ipv4> address = net::Ipv4::Parse(name);
  if (entry.method == Method::kDns) {
    if (address) return "an address moves by --arp or by --command";
    if (!model::IsRouteHost(name))
      return "'" + name + "' is neither a domain name nor an IPv4 address";
    if (!model::ZoneOf(view.records().Of<model::DnsZone>(), name))
      return "no zone has " + name + "; add one with `kvctl dns add`";
    return std::nullopt;
  }
  const uint32_t first_byte = address.value_or(net::Ipv4()).bits >> 24;
  if (first_byte == 0 || first_byte == 127 || first_byte >= 224 || address->Text() != name)
    return "--arp and --command move an IPv4 address of a network, which '" + name + "' is not";
  if (entry.method == Method::kCommand && entry.command.empty()) return "--command is empty";
  for (const auto& [host_name, host] : view.hosts()) {
    if ((host.info && host.info->address == name) || model::PublicAddressOf(host.settings) == name)
      return absl::StrCat(name, " belongs to ", host_name, "; choose an address of no host");
  }
  return std::nullopt;
}

bool IsPublicIpv4(const std::string& text) {
  const std::optional<net::Ipv4> address = net::Ipv4::Parse(text);
  if (!address) return false;
  for (const char* const range :
       {"10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"}) {
    if (net::Subnet::Parse(range).value_or(net::Subnet()).Contains(*address)) return false;
  }
  return true;
}

absl::Status CheckAgentsKnowDns(const model::ClusterView& view) {
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || host.info->features.contains(model::kDnsFeature)) continue;
    return Refused(absl::FailedPreconditionError(
        absl::StrCat("the agent of ", name, " is too old for this; run `kvctl upgrade` first")));
  }
  return absl::OkStatus();
}

template <typename Record>
client::Op DeletionOf(const std::string& name) {
  return client::Op::Delete(client::KeyRange::Key(model::KeyFor<Record>({name})));
}

// Without a secret, it deletes the former one.
Future<client::Op> WriteOfSecret(const Context& context, std::string name, std::string public_part,
                                 std::string secret) {
  if (secret.empty()) co_return DeletionOf<model::Issuer>(name);
  KEELSON_AWAIT_VALUE(sealed, context.authority->SealSecret(secret));
  const model::Issuer record{public_part, {sealed.name, absl::Base64Escape(sealed.content)}};
  co_return client::Op::Put(model::KeyFor<model::Issuer>({name}), model::EncodeText(record));
}

// `txn` has no condition yet.
Future<Done> CommitIfPresent(const Context& context, std::string key, client::Txn txn,
                             std::string absent) {
  txn.If(client::Compare::CreateRevision(key).IsGreaterThan(0));
  KEELSON_AWAIT_VALUE(result, context.client.kv().CommitAsync(txn));
  if (result.succeeded) co_return Done();
  co_return Refused(absl::NotFoundError(absent));
}

// Writes the zone and its secret as `before` has them, unless another user has changed the zone
// since `revision`. Returns false if it has written nothing.
Future<bool> RestoreWorkingZone(const Context& context, const model::ClusterView& before,
                                std::string name, int64_t revision) {
  const model::DnsZoneTest* const test = model::TestOfZone(before, name);
  if (test == nullptr || test->error) co_return false;
  const std::string key = model::KeyFor<model::DnsZone>({name});
  const std::string secret_name = model::Issuer::kDnsPrefix + name;
  const auto* const secret = before.records().Find<model::Issuer>({secret_name});
  client::Txn txn;
  txn.If(client::Compare::ModRevision(key).Equals(revision))
      .Then(
          client::Op::Put(key, model::EncodeText(before.records().Of<model::DnsZone>().at({name}))))
      .Then(secret != nullptr ? client::Op::Put(model::KeyFor<model::Issuer>({secret_name}),
                                                model::EncodeText(*secret))
                              : DeletionOf<model::Issuer>(secret_name));
  KEELSON_AWAIT_VALUE(result, context.client.kv().CommitAsync(txn));
  co_return result.succeeded;
}

// Names something that only the zone `name` keeps working, and says how to remove it.
std::optional<std::string> UserOfZone(const model::ClusterView& view, const std::string& name) {
  auto others = view.records().Of<model::DnsZone>();
  others.erase({name});
  const auto needs_it = [&](const std::string& domain) {
    return model::ZoneOf(view.records().Of<model::DnsZone>(), domain) &&
           !model::ZoneOf(others, domain);
  };
  for (const auto& [key, entry] : view.records().Of<model::EntryAddress>()) {
    if (entry.method == model::EntryAddress::Method::kDns && needs_it(key.name))
      return "the entry address " + key.name +
             " needs the zone; remove it with `kvctl entry rm` first";
  }
  for (const std::string& host : TlsNamesOf(view)) {
    const auto* const certificate = view.records().Find<model::Certificate>({host});
    if (host.starts_with("*.") && needs_it(host) && certificate != nullptr &&
        certificate->for_hosts && certificate->source == model::Certificate::Source::kAcme) {
      return "the certificate of " + host +
             " needs the zone for its renewal; first remove its route, or add a certificate with "
             "`kvctl cert add`";
    }
  }
  return std::nullopt;
}

UnderWay AwaitingScheduler(const std::string& step) {
  return {.steps = {step},
          .timeout = absl::Seconds(90),
          .error = absl::DeadlineExceededError("the change is stored, but " + step)};
}

}  // namespace

Future<Done> AddZone(const Context& context, std::string name, model::DnsZone zone,
                     std::string secret) {
  if (const auto fault = FaultOfZone(name, zone, secret))
    co_return Refused(absl::InvalidArgumentError(*fault));
  KEELSON_AWAIT_VALUE(before, ReadCluster(context));
  if (absl::Status known = CheckAgentsKnowDns(before); !known.ok()) co_return known;
  const std::string secret_name = model::Issuer::kDnsPrefix + name;
  KEELSON_AWAIT_VALUE(write, WriteOfSecret(context, secret_name, name, secret));
  client::Txn txn;
  txn.Then(write).Then(
      client::Op::Put(model::KeyFor<model::DnsZone>({name}), model::EncodeText(zone)));
  KEELSON_AWAIT_VALUE(stored, context.client.kv().CommitAsync(txn));

  std::optional<std::string> error;
  const auto tested = [&](const model::ClusterView& view) -> GoalState {
    const model::DnsZoneTest* const test = model::TestOfZone(view, name);
    if (test == nullptr) return AwaitingScheduler("the scheduler has not tested the zone yet");
    error = test->error;
    return Reached();
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_OK(watch.WaitFor(tested));
  if (!error) co_return Done();
  KEELSON_AWAIT_VALUE(restored, RestoreWorkingZone(context, before, name, stored.header.revision));
  co_return absl::FailedPreconditionError(
      absl::StrCat(restored ? "the zone keeps its former settings, because the test has failed: "
                            : "the zone is stored, but its test has failed: ",
                   *error));
}

Future<Done> RemoveZone(const Context& context, std::string name) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  if (const auto user = UserOfZone(view, name))
    co_return Refused(absl::FailedPreconditionError(*user));
  client::Txn txn;
  txn.Then(DeletionOf<model::DnsZone>(name))
      .Then(DeletionOf<model::DnsZoneTest>(name))
      .Then(DeletionOf<model::Issuer>(model::Issuer::kDnsPrefix + name));
  const std::string key = model::KeyFor<model::DnsZone>({name});
  const std::string absent = "there is no zone " + name + "; `kvctl dns ls` lists them";
  KEELSON_AWAIT_OK(CommitIfPresent(context, key, txn, absent));
  co_return Done();
}

absl::Status CheckNameStaysPublic(const model::ClusterView& view, const std::string& name,
                                  const model::EntryAddress& entry,
                                  const std::vector<std::string>& present) {
  const auto outside = std::ranges::find_if(present, IsPublicIpv4);
  if (outside == present.end()) return absl::OkStatus();
  for (const auto& [host_name, host] : view.hosts()) {
    if (!host.info || (!entry.hosts.empty() && !entry.hosts.contains(host_name))) continue;
    if (IsPublicIpv4(model::PublicAddressOf(host.settings).value_or(host.info->address)))
      return absl::OkStatus();
  }
  return Refused(absl::FailedPreconditionError(
      absl::StrCat(name, " leads to ", *outside,
                   ", but the hosts have only private addresses; run `kvctl node label HOST ",
                   model::kPublicAddressLabel, "=ADDRESS` for each, or add --force")));
}

Future<model::EntryAssignment> AddEntry(const Context& context, std::string name,
                                        model::EntryAddress entry, std::string secret) {
  KEELSON_AWAIT_VALUE(before, ReadCluster(context));
  if (const auto fault = FaultOfEntry(before, name, entry))
    co_return Refused(absl::InvalidArgumentError(*fault));
  if (absl::Status known = CheckAgentsKnowDns(before); !known.ok()) co_return known;
  const std::string secret_name = model::Issuer::kEntryPrefix + name;
  KEELSON_AWAIT_VALUE(write, WriteOfSecret(context, secret_name, name, secret));
  client::Txn txn;
  txn.Then(write).Then(
      client::Op::Put(model::KeyFor<model::EntryAddress>({name}), model::EncodeText(entry)));
  KEELSON_AWAIT_OK(context.client.kv().CommitAsync(txn));

  model::EntryAssignment assignment;
  const auto in_effect = [&](const model::ClusterView& view) -> GoalState {
    if (view.records().Find<model::EntryAddress>({name}) == nullptr)
      return Blocked{absl::AbortedError("another user has removed the entry address")};
    const auto problem = model::ProblemOfEntry(view, name);
    if (!problem) {
      assignment = *model::AssignmentOf(view, name);
      return Reached();
    }
    if (problem->kind == model::RouteProblem::Kind::kPending)
      return AwaitingScheduler(problem->message);
    // The scheduler may still find another host.
    return Blocked{absl::FailedPreconditionError(problem->message), absl::Seconds(3)};
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_RESULT(waited, watch.WaitFor(in_effect));
  if (waited.ok()) co_return assignment;
  if (!absl::IsFailedPrecondition(waited.status())) co_return waited.status();
  // A mistyped address must not be taken later, while its owner reboots.
  const bool is_removed = entry.method == model::EntryAddress::Method::kArp &&
                          before.records().Find<model::EntryAddress>({name}) == nullptr;
  if (is_removed) KEELSON_AWAIT_OK(RemoveEntry(context, name));
  co_return absl::FailedPreconditionError(
      absl::StrCat(is_removed ? "the entry address is not added: "
                              : "the entry address is stored, but does not work: ",
                   waited.status().message()));
}

Future<Done> RemoveEntry(const Context& context, std::string name) {
  client::Txn txn;
  txn.Then(DeletionOf<model::EntryAddress>(name))
      .Then(DeletionOf<model::EntryAssignment>(name))
      .Then(DeletionOf<model::Issuer>(model::Issuer::kEntryPrefix + name));
  const std::string key = model::KeyFor<model::EntryAddress>({name});
  const std::string absent = "there is no entry address " + name + "; `kvctl entry ls` lists them";
  KEELSON_AWAIT_OK(CommitIfPresent(context, key, txn, absent));

  const auto released = [&name](const model::ClusterView& view) -> GoalState {
    for (const auto& [host, report] : view.records().Of<model::EntryReport>()) {
      if (view.IsLive(host.scope) && report.held.contains(name))
        return AwaitingScheduler(host.scope + " has not released the address yet");
    }
    return Reached();
  };
  ClusterWatch watch(context);
  const WaitOptions options{.needs_scheduler = false};
  KEELSON_AWAIT_OK(watch.WaitFor(released, options));
  co_return Done();
}

Future<std::string> BindAccount(const Context& context, std::string key_id, std::string key) {
  if (std::string bytes;
      key_id.empty() || !absl::WebSafeBase64Unescape(key, &bytes) || bytes.empty()) {
    co_return Refused(
        absl::InvalidArgumentError("give the key id as the argument, and only the HMAC key, in "
                                   "base64url, on the standard input"));
  }
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  if (absl::Status known = CheckAgentsKnowDns(view); !known.ok()) co_return known;
  const std::string url = IngressSettingOf(view).acme_url;
  const std::string secret_name = model::Issuer::kBindingPrefix + url;
  KEELSON_AWAIT_VALUE(write, WriteOfSecret(context, secret_name, key_id, key));
  client::Txn txn;
  txn.Then(write);
  KEELSON_AWAIT_OK(context.client.kv().CommitAsync(txn));
  co_return url;
}

Future<std::string> UnbindAccount(const Context& context) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  const std::string url = IngressSettingOf(view).acme_url;
  const std::string name = model::Issuer::kBindingPrefix + url;
  client::Txn txn;
  txn.Then(DeletionOf<model::Issuer>(name));
  const std::string key = model::KeyFor<model::Issuer>({name});
  const std::string absent = "there is no binding for " + url;
  KEELSON_AWAIT_OK(CommitIfPresent(context, key, txn, absent));
  co_return url;
}

}  // namespace keelson::control
