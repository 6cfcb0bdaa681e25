// The open alerts, and the stored events.
import { h } from "./dom.js";
import { count, moment, number } from "./format.js";
import { use } from "./live.js";
import { badge, card, empty, field, filtered, go, heading, link, loaded, note, prose, select, table } from "./widgets.js";

const PERIODS = [[1, "Last hour"], [24, "Last day"], [168, "Last week"]];
const KINDS = [["", "Events and alerts"], ["alerts", "Only alerts"]];

// The advice of a past alert may no longer fit.
function eventRow({ time, app, subject, what, why, advice, alert, resolved }, isOpen) {
  return [moment(time), app ? link(subject, "applications", { app }) : subject,
    [[what, why].filter(Boolean).join(", "), isOpen && advice && h("div.muted", prose(advice))],
    alert && (resolved ? badge("good", `ended: ${alert}`) : badge("bad", alert))];
}

function eventTable(name, events, ifEmpty) {
  return filtered(name, events, ({ subject, what, why, alert }) => [subject, what, why, alert].join(" "),
    (shown) => table(["Time", "Subject", "Event", "Alert"], shown.map((event) => eventRow(event, name === "alerts")), ifEmpty));
}

// Only the scheduler leader records alerts, so an empty list proves nothing without one.
function openAlerts(cluster) {
  const resource = use("alerts", {}, 3000);
  const isCurrent = resource.age === null && cluster.age === null && cluster.data?.has_scheduler;
  return loaded(resource, ({ alerts, denied }) => (denied
    ? empty("Only an admin may list the open alerts. The history has the alerts of your applications.") : [
      eventTable("alerts", alerts.toSorted((a, b) => b.time - a.time), isCurrent ? "No alert is open." : ""),
      (cluster.data || cluster.error) && !isCurrent && note("warning", "Alerts may be missing, because no scheduler is known to record them."),
    ]));
}

function storedEvents({ events, total, unreadable }) {
  return [
    note("warning", unreadable > 0 && `${count(unreadable, "event")} cannot be read.`),
    eventTable("events", events, "Nothing was recorded in this period."),
    total > events.length && empty(`These are the newest ${number(events.length)} of ${number(total)}. \`kvctl events --since\` prints all.`),
  ];
}

export function eventsPage(parameters) {
  const { of, hours = 24, only = "" } = parameters;
  const cluster = use("cluster");
  const apps = new Set([...(cluster.data?.apps.map(({ name }) => name) ?? []), of].filter(Boolean));
  const choice = (label, name, options, value) => field(label,
    select(name, options, value, (chosen) => go("events", { ...parameters, [name]: chosen })));
  return [
    heading("Events"),
    card("Open alerts", openAlerts(cluster)),
    card("History", loaded(use("events", { app: of, hours, alerts: only === "alerts" }, 5000), storedEvents), [
      choice("Application", "of", [["", "All"], ...[...apps].map((app) => [app, app])], of ?? ""),
      choice("Period", "hours", PERIODS, hours), choice("Show", "only", KINDS, only)]),
  ];
}
