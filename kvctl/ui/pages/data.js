// Volumes, backups and jobs; routes, certificates and the registry.
import { command } from "./api.js";
import { backupCards, trashCard } from "./backups.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { use } from "./live.js";
import { volumeSize } from "./meters.js";
import { permitted } from "./permissions.js";
import { badge, button, card, go, heading, link, listing, siteLink } from "./widgets.js";

export function runButton(app, job) {
  const run = async (_, control) => {
    await command({ command: "jobs run", app, argument: job, detach: true }, control);
    go("data", { of: app, job });
  };
  const question = { title: `Run ${job} of ${app} now?`, text: "The schedule stays as it is.", verb: "Run", run, done: "The run has begun." };
  return button("Run", () => ask(question), { "aria-label": `Run ${job}` });
}

function jobList() {
  const request = { command: "jobs" };
  const apps = permitted("deploy", use("table", request, 1500).data?.rows.map(([app]) => app) ?? []);
  return listing(request, "No service has `x-schedule`.", { JOB: (job, [of]) => link(job, "data", { of, job }) },
    { "": ([app, job]) => apps.has(app) && h("div.actions", runButton(app, job)) });
}

function runsCard(app, job) {
  const updated = (element, isNew) => isNew && element.scrollIntoView({ block: "center" });
  return h("div", { key: job, updated },
    card(`Runs of ${job}`, listing({ command: "jobs", app, argument: job }, "The job has not run yet."), link("Close", "data")));
}

export function dataPage(parameters) {
  const state = (text, [, host]) => (
    text === "valid" && host.endsWith("(lost)") ? badge("bad", "unavailable") : badge(text === "valid" ? "good" : "warning", text));
  return [
    heading("Data"),
    parameters.job && runsCard(parameters.of, parameters.job),
    card("Volumes and copies", listing({ command: "volume ls" }, "No application has a volume.", { STATE: state },
      { SIZE: ([volume, host]) => volumeSize(volume, host.split(" ")[0]) })),
    backupCards(parameters),
    use("cluster").data?.hosts.length > 0 && trashCard(),
    card("Backup targets", listing({ command: "backup-target ls" }, "There is no target for backups. `kvctl backup-target add` adds one.")),
    card("Moves", listing({ command: "volume moves" }, "No volume has moved in the last day.")),
    card("Scheduled jobs", jobList()),
  ];
}

export function edgePage({ service }) {
  return [
    heading("Edge"),
    card("Routes", listing({ command: "ingress ls" }, "There are no routes. `x-ports` in a compose file gives a service a domain.", { URL: siteLink })),
    card("Certificates", listing({ command: "cert ls" }, "No route has a certificate.")),
    service && card(`Instances of ${service}`,
      listing({ command: "service inspect", argument: service }, "The service has no instances."), link("Close", "edge")),
    card("Service registry", listing({ command: "service ls" }, "No service is registered.", {
      SERVICE: (service) => link(service, "edge", { service }),
    })),
  ];
}
