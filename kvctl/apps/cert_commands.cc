// cert ls, ca, add, renew, rm: the certificates of routes.
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/routes/certificates.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/cli/text_input.h"

namespace keelson::kvctl {
namespace {

ExitCode RunCertLs(Invocation& invocation) {
  using model::Certificate;
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  auto all = view.records().Of<Certificate>();
  std::set<std::string> used;
  for (const std::string& host : TlsNamesOf(view)) {
    const auto source =
        model::IsPrivateName(host) ? Certificate::Source::kCluster : Certificate::Source::kAcme;
    all.insert({{*used.insert(CertificateNameFor(view, host)).first}, {source}});
  }
  Answer answer{.columns = {"NAME", "SOURCE", "ISSUER", "EXPIRES", "STATUS"}};
  JsonArray array;
  for (const auto& [key, record] : all) {
    const bool in_use = used.contains(key.name);
    const auto problem =
        in_use ? ProblemOfCertificate(&record, session.context().now()) : std::nullopt;
    const std::string source = model::Encode(record.source).text;
    const std::string usual = in_use ? "valid" : "no route uses it";
    answer.rows.push_back({key.name, source, record.issuer,
                           record.for_hosts ? MomentText(record.expires) : "-",
                           problem ? problem->message : usual});
    absl::StrAppend(&answer.plain, key.name, "\n");
    array.Raw(JsonObject()
                  .Text("name", key.name)
                  .Text("source", source)
                  .Bool("used", in_use)
                  .SomeText("issuer", record.issuer)
                  .SomeInt("expires", record.expires)
                  .SomeText("problem", problem ? problem->message : "")
                  .Done());
  }
  answer.json = JsonObject().Raw("certificates", array.Done()).Done();
  return session.ShowListing(answer);
}

ExitCode RunCertCa(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const auto* const issuer = view.records().Find<model::Issuer>({model::Issuer::kCluster});
  if (issuer == nullptr)
    return invocation.Report(absl::NotFoundError(
        "the CA is created with the first route under a private name, such as shop.internal"));
  invocation.writer().Show(
      Answer{.plain = issuer->public_part,
             .json = JsonObject().Text("certificate", issuer->public_part).Done()});
  return kOk;
}

ExitCode RunCertAdd(Invocation& invocation) {
  std::string pem;
  for (const std::string& file : invocation.arguments()) {
    KVCTL_TRY_VALUE(invocation, text, ReadTextInput(file, invocation.in()));
    absl::StrAppend(&pem, text, "\n");
  }
  const Session session(invocation);
  const auto names = control::AddCertificate(session.context(), pem).Get();
  if (absl::IsInvalidArgument(names.status())) {
    return invocation.Misused(
        absl::StrCat(absl::StrJoin(invocation.arguments(), ", "), ": ", names.status().message()));
  }
  if (!names.ok()) return invocation.Report(names.status());
  if (const auto warning = control::WarningOfChain(pem))
    invocation.err() << "warning: " << *warning << "\n";
  return ShowOutcome(invocation, absl::OkStatus(),
                     "The certificate is stored for " + absl::StrJoin(*names, ", ") + ".");
}

ExitCode RunCertRenew(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(
      invocation, renewed,
      control::RenewCertificate(session.context(), absl::AsciiStrToLower(invocation.arguments()[0]))
          .Get());
  return ShowOutcome(invocation, absl::OkStatus(),
                     "The new certificate expires on " + MomentText(renewed.expires) + ".");
}

ExitCode RunCertRm(Invocation& invocation) {
  const Session session(invocation);
  const auto removed = control::RemoveCertificate(session.context(),
                                                  absl::AsciiStrToLower(invocation.arguments()[0]))
                           .Get();
  return ShowOutcome(invocation, removed.status(), "The certificate is removed.");
}

}  // namespace

std::vector<Command> CertCommands() {
  return {
      {.name = "cert ls",
       .summary = "List the certificates of routes",
       .details = "STATUS names the cause if a certificate is missing or is not renewed.\n",
       .examples = "  kvctl cert ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunCertLs},
      {.name = "cert ca",
       .summary = "Print the CA of private names, such as those under .internal",
       .details = "Install it in browsers and other clients. It cannot certify a public name.\n",
       .examples = "  kvctl cert ca > keelson-ca.crt\n",
       .run = RunCertCa},
      {.name = "cert add",
       .arguments = "FILE...",
       .summary = "Use a certificate of your own",
       .details = "The PEM files have the certificate, its intermediates and its key. It serves "
                  "all routes with one of\nits names, which may be wildcards. Run the command "
                  "again before it expires. It needs an admin.\n",
       .examples = "  kvctl cert add fullchain.pem privkey.pem\n",
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunCertAdd},
      {.name = "cert renew",
       .arguments = "NAME",
       .summary = "Order a certificate now, and wait for it",
       .details = "Renewals are automatic. This command orders from the CA of `kvctl ingress set`, "
                  "whichever has issued\nthe present certificate. It also ends the pause after a "
                  "failure, so "
                  "mind the CA's limits.\n",
       .examples = "  kvctl cert renew shop.example.com\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunCertRenew},
      {.name = "cert rm",
       .arguments = "NAME",
       .summary = "Remove a certificate",
       .details =
           "A route with that name refuses HTTPS until it has a new, automatic certificate.\n",
       .examples = "  kvctl cert rm shop.example.com\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunCertRm}};
}

}  // namespace keelson::kvctl
