// The frame around the pages: sign-in, navigation, keyboard shortcuts, and the age of the data.
import { call, signIn } from "./api.js";
import { applicationsPage } from "./applications.js";
import { dataPage, edgePage } from "./data.js";
import { h, render } from "./dom.js";
import { eventsPage } from "./events.js";
import { duration } from "./format.js";
import { redraw, resources, start, use } from "./live.js";
import { overviewPage } from "./overview.js";
import { storePage } from "./store.js";
import { address, button, go, note } from "./widgets.js";

const PAGES = [
  { name: "overview", title: "Overview", view: overviewPage },
  { name: "applications", title: "Applications", view: applicationsPage },
  { name: "data", title: "Data", view: dataPage },
  { name: "edge", title: "Edge", view: edgePage },
  { name: "store", title: "Store", view: storePage },
  { name: "events", title: "Events", view: eventsPage },
];
const root = document.getElementById("console");
const prefersDark = matchMedia("(prefers-color-scheme: dark)");

function staleBanner() {
  const stale = resources().filter((resource) => resource.age !== null);
  if (stale.length === 0) return null;
  const age = Math.max(...stale.map((resource) => resource.age));
  const cause = stale.some(({ data, error }) => data.stale && !error)
    ? "The store has no quorum or does not respond." : "The console receives no updates.";
  return note("warning", `${cause} This page shows the last known state, ${
    isFinite(age) ? `which is up to ${duration(age)} old` : "whose age is unknown"}.`);
}

function topBar(current, identity) {
  const theme = localStorage.theme ?? (prefersDark.matches ? "dark" : "light");
  const other = theme === "dark" ? "light" : "dark";
  document.documentElement.dataset.theme = theme;
  const item = (page, i) => h("a", {
    href: address(page.name), "aria-current": page === current && "page", title: `Shortcut: ${i + 1}`,
  }, page.title);
  return h("header.top",
    h("span.brand", h("img", { src: "/icon.svg", alt: "" }), "Keelson"),
    h("nav", { "aria-label": "Pages" }, PAGES.map(item)),
    h("span.identity", { title: identity?.endpoints.join("\n") }, identity && [identity.user || "anonymous", identity.profile && ` · ${identity.profile}`]),
    button("◐", () => redraw((localStorage.theme = other)), { "aria-label": `Use the ${other} theme` }));
}

function draw() {
  const [, name, query] = location.hash.match(/^#\/(\w*)\??(.*)/) ?? [];
  const page = PAGES.find((page) => page.name === name) ?? PAGES[0];
  const parameters = Object.fromEntries(new URLSearchParams(query));
  const subject = parameters.app ?? parameters.host ?? page.title;
  const content = page.view(parameters);
  const updated = (main, isNew) => isNew && main.querySelector("h1").focus();
  document.title = `${subject} – Keelson`;
  render(root, [
    topBar(page, use("identity", {}, 2000).data),
    h("div.stale", staleBanner()),
    h("main", { key: `${page.name} ${subject}`, "data-address": location.hash, updated }, content),
  ]);
}

prefersDark.onchange = redraw;
addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, textarea, select, dialog")) return;
  if (PAGES[event.key - 1]) go(PAGES[event.key - 1].name);
  if (event.key !== "/") return;
  event.preventDefault();
  document.querySelector("main input")?.focus();
});

const tokenInAddress = () => location.hash.match(/^#token=(.*)/)?.[1];
// After a restart on the same port, the new address differs only in its fragment.
addEventListener("hashchange", () => tokenInAddress() && location.reload());

try {
  const token = tokenInAddress();
  if (token) {
    history.replaceState(null, "", address("overview"));
    // A used token is no error in the browser that has used it.
    await signIn(token).catch((error) => call("identity").catch(() => Promise.reject(error)));
  }
  start(draw);
} catch (error) {
  render(root, [h("main", h("h1", "Keelson"), note("bad", error.message))]);
}
