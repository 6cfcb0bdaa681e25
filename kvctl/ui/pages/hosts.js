// The hosts, the containers on each, and what the loss of each would stop.
import { h } from "./dom.js";
import { byName, count, size } from "./format.js";
import { dots, groupBy, taskBadge, taskLevel } from "./health.js";
import { use } from "./live.js";
import { hostUsage } from "./meters.js";
import { address, appLink, badge, card, empty, filtered, heading, hostLink, loaded, note, table } from "./widgets.js";

const MAX_LISTED_SERVICES = 8;
const serviceOf = (task) => `${task.app}/${task.service}`;

// Maps each host to the services whose only ready containers are on it.
function soleServices(hosts) {
  const services = groupBy(hosts.flatMap((host) => host.tasks).filter((task) => task.state === "ready"), serviceOf);
  const sole = [...services.keys()].filter((name) => services.get(name).every((task, _, all) => task.host === all[0].host));
  return groupBy(sole, (name) => services.get(name)[0].host);
}

// A member counts as running on the host that has its name or its address.
function endsQuorum(host) {
  const voters = use("members", {}, 3000).data?.members.filter((member) => !member.learner) ?? [];
  const isHere = ({ name, endpoint }) => name === host.name || endpoint.replace(/^\w+:\/\/|:\d+$/g, "") === host.address;
  const running = voters.filter((member) => !member.failure);
  return running.some(isHere) && running.filter((member) => !isHere(member)).length <= voters.length / 2;
}

function hostBadge({ live, problems, availability }) {
  if (!live) return badge("bad", "lost");
  if (use("cluster").age !== null) return badge("idle", "unknown");
  return problems.length > 0 ? badge("warning", "impaired") : badge(availability ? "idle" : "good", availability ?? "ready");
}

function lossLine(host, services = []) {
  const stopped = [...(endsQuorum(host) ? ["the store"] : []), ...(services.length > 3 ? [count(services.length, "service")] : services)];
  return h("p.loss", { class: stopped.length > 0 && "warning" }, `Its loss would interrupt ${stopped.join(", ") || "no service"}.`,
    host.only_copies > 0 && h("strong", ` It has the only copy of ${count(host.only_copies, "volume")}.`));
}

function hostTile(host, sole, shown) {
  const services = [...groupBy(host.tasks, serviceOf)].sort(([a], [b]) => byName(a, b));
  const content = services.length > MAX_LISTED_SERVICES || services.length === 0
    ? [h("p.muted", count(host.tasks.length, "container")), dots(host.tasks)]
    : services.map(([name, tasks]) => h("div.spread", h("span", name), dots(tasks)));
  return h("a.host", { href: address("overview", { host: host.name }) },
    h("div.spread", h("h3", host.name), hostBadge(host)), hostUsage(host, shown),
    h("div.contents", content), host.live && lossLine(host, sole));
}

export function hostMap({ hosts }) {
  if (hosts.length === 0) return empty("No host has joined. `kvctl init` sets up machines that run containers.");
  const sole = soleServices(hosts);
  const isWell = (host) => host.live && host.problems.length === 0 && !host.tasks.some((task) => taskLevel(task) === "bad");
  const sorted = [...hosts].sort((a, b) => isWell(a) - isWell(b) || byName(a.name, b.name));
  return filtered("hosts", sorted, (host) => [host.name, ...host.tasks.map(serviceOf)].join(" "),
    (shown) => h("div.tiles", shown.map((host) => hostTile(host, sole.get(host.name), shown))));
}

function lossTable(host, services = []) {
  if (services.length === 0) return empty("Every service that is ready here also has a ready container on another host.");
  const forecast = use("host-loss", { host: host.name }, 5000);
  const row = (name) => {
    const { host: next, obstacle, dependents = [] } = forecast.data?.services[name] ?? {};
    const affected = dependents.join(", ");
    if (obstacle) return [name, badge("bad", "stays down"), `The scheduler would report: ${obstacle}`, affected];
    return [name, badge("warning", next ? "restarts" : "stops"), next && ["The scheduler would start it on ", hostLink(next), "."], affected];
  };
  return [table(["Service", "Effect", "Details", "Needed by"], services.map(row)), loaded(forecast, () => null)];
}

export function hostPage(cluster, name) {
  const host = cluster.data?.hosts.find((host) => host.name === name);
  const facts = host?.address && `${host.address} · ${count(host.cpus, "CPU")} · ${size(host.memory)} · Keelson ${host.version}`;
  const row = (task) => [appLink(task.app), task.service, task.slot || "", taskBadge(task)];
  const tasks = [...(host?.tasks ?? [])].sort((a, b) => byName(serviceOf(a), serviceOf(b)) || a.slot - b.slot);
  return [
    heading(name, host && hostBadge(host), h("span.muted", facts)),
    loaded(cluster, ({ hosts }) => (!host ? empty("The cluster has no such host.") : [
      note("bad", host.problems.join("\n")),
      card("Usage", hostUsage(host)),
      host.live && card("If this host is lost", [
        endsQuorum(host) && note("bad", "The store would lose its quorum, and no container would be replaced until it returns."),
        lossTable(host, soleServices(hosts).get(name))]),
      card("Containers", filtered("tasks", tasks, serviceOf,
        (shown) => table(["Application", "Service", "No", "State"], shown.map(row), "The host has no containers."))),
    ])),
  ];
}
