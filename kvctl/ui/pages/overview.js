// Whether the cluster is healthy, and what to do if it is not.
import { h } from "./dom.js";
import { count } from "./format.js";
import { groupBy } from "./health.js";
import { hostMap, hostPage } from "./hosts.js";
import { use } from "./live.js";
import { appLink, badge, card, filtered, heading, loaded, prose, table } from "./widgets.js";

const LEVELS = { failure: "bad", warning: "warning", hint: "idle", ok: "good" };
const ORDER = ["bad", "warning", "idle", "good"];
const MAX_NAMED = 5;

// Findings are equal if they differ only in the names of their objects and in their figures.
function patternOf({ result, check, kind, member, application, evidence }) {
  const words = evidence.split(/[\s/:,_]+/).filter((word) => word !== member && word !== application);
  return JSON.stringify([result, check, kind, words.join(" ").replace(/[\d.]+/g, "0")]);
}

// Returns groups of equal findings, the worst first.
function doctorFindings({ findings }) {
  return [...groupBy(findings, patternOf).values()].map((equal) => ({ level: LEVELS[equal[0].result], equal }))
    .sort((a, b) => ORDER.indexOf(a.level) - ORDER.indexOf(b.level));
}

// The cluster counts as healthy only if both sources have responded with current data.
function verdict(sources, open, cluster) {
  const problems = open.length;
  if (problems > 0) return [open[0].level, `${count(problems, "problem")} need${problems === 1 ? "s" : ""} attention`];
  if (sources.some(({ error, age }) => error || age !== null)) return ["warning", "The state of the cluster is unknown"];
  if (sources.some(({ data }) => !data)) return ["idle", "Checking the cluster…"];
  const held = cluster.apps.find(({ step }) => step === "paused" || step === "orphaned");
  if (held) return ["busy", `The application ${held.name} is ${held.step}`];
  if (cluster.apps.some((app) => app.step === "rolling")) return ["busy", "A rollout is in progress"];
  if (cluster.apps.some((app) => app.serving < app.expected)) return ["busy", "Some containers are not ready"];
  return ["good", cluster.partial ? "Everything that you may see is healthy" : "Everything is healthy"];
}

// Shows the first of several different texts, and the others on request.
function folded(texts) {
  const [first, ...others] = new Set(texts);
  return [prose(first), others.length > 0 && h("details", h("summary", `${others.length} more`), others.map((text) => h("p", prose(text))))];
}

function findingRow({ level, equal }) {
  const objects = [...groupBy(equal, (one) => one.application ?? one.member)].filter(([name]) => name);
  const names = objects.slice(0, MAX_NAMED).map(([name, [one]], i) => [i > 0 ? ", " : ": ", one.application ? appLink(name) : name]);
  const differs = objects.length > MAX_NAMED || equal.some((one) => one.evidence !== equal[0].evidence);
  const evidenceOf = ({ member, evidence }) => (differs && member && !evidence.includes(member) ? `${member}: ${evidence}` : evidence);
  return [badge(level, equal[0].result), [equal[0].check, names, objects.length > MAX_NAMED && ` and ${objects.length - MAX_NAMED} more`],
    folded(equal.map(evidenceOf)), folded(equal.map((one) => one.advice ?? ""))];
}

function findingsTable(name, groups) {
  return filtered(name, groups, ({ equal }) => equal.flatMap(Object.values).join(" "),
    (shown) => table(["Result", "Subject", "Evidence", "What to do"], shown.map(findingRow)), 20);
}

function totals({ hosts, apps }) {
  const sum = (key) => apps.reduce((total, app) => total + app[key], 0);
  return hosts.length > 0 && [`${hosts.filter((host) => host.live).length} of ${count(hosts.length, "host")} live`,
    count(apps.length, "application"), `${sum("serving").toLocaleString("en")} of ${count(sum("expected"), "container")} ready`].join(" · ");
}

export function overviewPage({ host }) {
  const cluster = use("cluster");
  if (host) return hostPage(cluster, host);
  const doctor = use("table", { command: "doctor", json: true }, 3000);
  const findings = doctor.data ? doctorFindings(doctor.data.json) : [];
  const open = findings.filter(({ level }) => level !== "idle" && level !== "good");
  const [listed, passed] = [false, true].map((isGood) => findings.filter(({ level }) => (level === "good") === isGood));
  const [level, summary] = verdict([doctor, cluster], open, cluster.data);
  return [
    heading("Overview"),
    h("section.card.verdict", { class: level },
      h("header", h("h2", { role: "status" }, summary), h("span.muted", cluster.data && totals(cluster.data))),
      listed.length > 0 && findingsTable("problems", listed),
      loaded(doctor, () => h("details", h("summary", `${count(passed.length, "check")} without a problem`), findingsTable("passed", passed)))),
    card("Hosts", loaded(cluster, hostMap)),
  ];
}
