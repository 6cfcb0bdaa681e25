// The list of applications, and the services of one of them.
import { call } from "./api.js";
import { runButton } from "./data.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { ago } from "./format.js";
import { dependencyGraph } from "./graph.js";
import { appStatus, dots, groupBy } from "./health.js";
import { use } from "./live.js";
import { logsTab } from "./logs.js";
import { may } from "./permissions.js";
import { releasesTab } from "./releases.js";
import { terminalTab } from "./terminal.js";
import { usageTab } from "./usage.js";
import {
  appLink, badge, button, card, field, filtered, heading, input, link, listing, loaded, meter, note, prose, siteLink, table, tabs,
} from "./widgets.js";

const readiness = (app) => [meter(app.serving, app.expected, "Ready containers"), ` ${app.serving} of ${app.expected} ready`];

function applicationList({ apps }) {
  const row = (app) => [appLink(app.name), badge(...appStatus(app)), app.release, readiness(app), ago(app.since), prose(app.problems.join("; ") || app.message || "")];
  return filtered("apps", apps, (app) => `${app.name} ${appStatus(app)[1]}`, (shown) => table(
    ["Application", "Status", "Release", "Containers", "Changed", "Problem"], shown.map(row),
    "No application is deployed. `kvctl up` deploys a compose file."));
}

function scale(app, service) {
  const isSoleWriter = service.shares_data && service.replicas <= 1;
  ask({
    title: `Scale ${service.name} of ${app}`, verb: "Scale", done: `The scaling of ${service.name} has begun.`,
    text: "Surplus containers are removed. The next `kvctl up` restores the number in the compose file.",
    fields: [
      field("Replicas", input("replicas", {
        type: "number", min: 0, max: 10000, required: true, initial: service.replicas, onfocus: ({ target }) => target.select(),
      })),
      isSoleWriter && [
        note("warning", "All replicas would write to the same volume. That corrupts a database such as PostgreSQL."),
        h("label.choice", input("shared", { type: "checkbox" }), h("span", "This program can share its files with other replicas"))],
    ],
    run: ({ replicas, shared }) => {
      if (isSoleWriter && replicas > 1 && !shared) throw new Error("confirm that the replicas can share the volume");
      return call("scale", { app, service: service.name, replicas: Number(replicas) });
    },
  });
}

function restart(app, service) {
  ask({
    title: `Restart ${service || "all services"} of ${app}?`, verb: "Restart", isDestructive: true, done: "The restart has begun.",
    text: "The containers are replaced one after another. Volumes are kept, and files outside volumes are lost.",
    run: () => call("restart", { app, service }),
  });
}

function serviceRow(app, service, tasks = []) {
  const { name } = service;
  const releases = [...groupBy(tasks, (task) => task.release)].sort(([a], [b]) => a - b);
  const containers = releases.map(([release, ofIt]) => h("div", dots(ofIt), release && h("span.muted", ` release ${release}`)));
  const mayDeploy = may("deploy", app);
  if (service.scheduled) {
    return [h("strong", name), "on a schedule", "", service.image,
      h("div.actions", link("Runs", "data", { of: app, job: name }), mayDeploy && runButton(app, name))];
  }
  return [h("strong", name), service.global ? "one on each host" : service.replicas, containers, service.image, h("div.actions",
    link("Why", "applications", { app, why: name }),
    link("Logs", "applications", { app, tab: "logs", service: name }),
    mayDeploy && button("Scale", () => scale(app, service), { "aria-label": `Scale ${name}`, disabled: service.global }),
    mayDeploy && button("Restart", () => restart(app, name), { "aria-label": `Restart ${name}` }))];
}

function servicesTab({ name: app, services, tasks }, { why }) {
  const byService = groupBy(tasks, (task) => task.service);
  const rows = services.map((service) => serviceRow(app, service, byService.get(service.name)));
  const updated = (element, isNew) => isNew && element.scrollIntoView({ block: "center" });
  return [
    services.some((service) => service.depends_on.length > 0) && card("Dependencies", dependencyGraph(services, byService)),
    card("Services", table(["Service", "Replicas", "Containers", "Image", ""], rows, "The store has no release of this application."),
      rows.length > 0 && may("deploy", app) && button("Restart all", () => restart(app, ""))),
    why && h("div", { key: why, updated }, card(`Placement of ${why}`,
      listing({ command: "why", app, argument: why }, "The cluster has no hosts."),
      link("Close", "applications", { app }))),
    card("Containers", listing({ command: "ps", app }, "The application has no containers.")),
  ];
}

export function applicationsPage(parameters) {
  const { app } = parameters;
  if (!app) return [heading("Applications"), h("section.card", loaded(use("cluster"), applicationList))];
  const resource = use("app", { app });
  const { data } = resource;
  const tab = (view) => () => loaded(resource, () => view(data, parameters));
  return [
    heading(app, data && [badge(...appStatus(data)), h("span.muted", data.active && `release ${data.active}`), h("span.muted", readiness(data)),
      [...new Set(data.sites)].map(siteLink)]),
    data && (note(appStatus(data)[0] === "bad" ? "bad" : "warning", data.problems.join("\n")) || note(appStatus(data)[0], data.message)),
    data && note("busy", data.backup_work.join("\n")),
    tabs("applications", parameters, { app }, {
      Services: tab(servicesTab), Logs: tab(logsTab), Usage: tab(usageTab), Releases: tab(releasesTab),
      ...(((data && may("exec", app)) || parameters.tab === "terminal") && { Terminal: tab(terminalTab) }),
    }),
  ];
}
