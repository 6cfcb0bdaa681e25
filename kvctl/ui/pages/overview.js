// Whether the cluster is healthy, and what to do if it is not.
import { h } from "./dom.js";
import { count } from "./format.js";
import { hostMap, hostPage } from "./hosts.js";
import { use } from "./live.js";
import { appLink, badge, card, filtered, heading, loaded, prose, table } from "./widgets.js";

const LEVELS = { failure: "bad", warning: "warning", hint: "idle", ok: "good" };
const ORDER = ["bad", "warning", "idle", "good"];

function doctorFindings({ findings }) {
  return findings.map((finding) => ({ ...finding, level: LEVELS[finding.result] }))
    .sort((a, b) => ORDER.indexOf(a.level) - ORDER.indexOf(b.level));
}

// The cluster counts as healthy only if both sources have responded with current data.
function verdict(sources, open, cluster) {
  const problems = open.length;
  if (problems > 0) return [open[0].level, `${count(problems, "problem")} need${problems === 1 ? "s" : ""} attention`];
  if (sources.some(({ error, age }) => error || age !== null)) return ["warning", "The state of the cluster is unknown"];
  if (sources.some(({ data }) => !data)) return ["idle", "Checking the cluster…"];
  if (cluster.apps.some((app) => app.step === "rolling")) return ["busy", "A rollout is in progress"];
  if (cluster.apps.some((app) => app.serving < app.expected)) return ["busy", "Some containers are not ready"];
  return ["good", cluster.partial ? "Everything that you may see is healthy" : "Everything is healthy"];
}

function findingsTable(name, findings) {
  const subject = ({ check, member, application }) => [check, (application || member) && ": ", application ? appLink(application) : member];
  const row = (one) => [badge(one.level, one.result), subject(one), prose(one.evidence), prose(one.advice ?? "")];
  return filtered(name, findings, (one) => [one.check, one.member, one.application, one.evidence].join(" "),
    (shown) => table(["Result", "Subject", "Evidence", "What to do"], shown.map(row)), 20);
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
