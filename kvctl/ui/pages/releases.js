// The releases of an application, their differences, and rollbacks.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { moment } from "./format.js";
import { appStatus } from "./health.js";
import { use } from "./live.js";
import { may } from "./permissions.js";
import { badge, button, card, field, go, link, loaded, note, select, table } from "./widgets.js";

// Returns [path, before, after] for each setting that differs. A list of words is one setting.
function differences(before, after, path = []) {
  const texts = [before, after].map((value) => JSON.stringify(value));
  if (texts[0] === texts[1]) return [];
  const isNested = (value) => (Array.isArray(value) ? value[0] : value) instanceof Object || value === undefined;
  const keys = Object.keys({ ...before, ...after });
  if (!isNested(before) || !isNested(after) || keys.length === 0) return [[path.join("."), ...texts]];
  const member = (object, key) => (object && Object.hasOwn(object, key) ? object[key] : undefined);
  return keys.sort().flatMap((key) => differences(member(before, key), member(after, key), [...path, key]));
}

function differenceTable(app, from, to) {
  const [before, after] = [from, to].map((release) => use("release", { app, release }, 30000));
  const row = ([path, old, now]) => [path.replace(/\.pinned$/, ".image (digest)").split(/(?=\.)/).map((part) => [h("wbr"), part]), old && h("del", old), now && h("ins", now)];
  return loaded(before, () => loaded(after, () => table(["Setting", `Release ${from}`, `Release ${to}`],
    differences(before.data.document, after.data.document).map(row), "The two releases are equal.")));
}

function downgradeWarnings(app, release) {
  return call("downgrades", { app, release }).then(
    ({ downgrades }) => downgrades.map(({ service, from, to }) =>
      `${service} has data, and returns from ${from} to ${to}. An older version may fail on that data, or damage it.`),
    (error) => [`The console cannot tell whether a service with data gets an older image: ${error.message}`]);
}

async function rollBack(app, { number, never_ready }) {
  const warnings = await downgradeWarnings(app, number);
  ask({
    fields: warnings.map((warning) => note("bad", warning)),
    title: `Roll ${app} back to release ${number}?`, verb: "Roll back", isDestructive: true,
    text: `${never_ready ? "This release has never been ready. " : ""}Containers that differ from it are replaced. Data in volumes is not rolled back.`,
    run: () => call("roll-back", { app, release: number }),
    done: `The rollback to release ${number} has begun.`,
  });
}

function releaseBadge(app, { number, never_ready }) {
  if (number === app.release) return badge(...appStatus(app));
  if (number === app.active) return badge("good", "running");
  return number < app.release && badge("idle", never_ready ? "never ready" : "replaced");
}

function commitView({ commit }) {
  if (!commit) return "-";
  return [h("code", { title: commit }, commit.slice(0, 12)), commit.endsWith("-dirty") && h("span.muted", " with uncommitted changes")];
}

export function releasesTab(app, parameters) {
  const numbers = app.releases.map(({ number }) => number);
  const { from = numbers.at(-2), to = numbers.at(-1) } = parameters;
  const row = (release, i) => [release.number, moment(release.at), release.by, commitView(release), releaseBadge(app, release), h("div.actions",
    i > 0 && link("Changes", "applications", { ...parameters, from: numbers[i - 1], to: release.number }),
    may("deploy", app.name) && button("Roll back to it", () => rollBack(app.name, release), {
      "aria-label": `Roll back to release ${release.number}`, disabled: release.number === app.release,
    }))];
  const choice = (label, name, value) => field(label, select(name, numbers.map((number) => [number, number]), value,
    (chosen) => go("applications", { ...parameters, from, to, [name]: chosen })));
  return [
    card("Releases", table(["Release", "Created", "By", "Commit", "Status", ""], app.releases.map(row).reverse(), "No release is stored.")),
    from && card("Differences", differenceTable(app.name, from, to), [choice("From", "from", from), choice("To", "to", to)]),
  ];
}
