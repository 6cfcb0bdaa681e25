// The parts from which the pages are made.
import { h } from "./dom.js";
import { count, duration } from "./format.js";
import { hold, redraw, use } from "./live.js";

export function address(page, parameters = {}) {
  const query = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)));
  return `#/${page}${query && "?"}${query}`;
}

export const go = (page, parameters) => location.assign(address(page, parameters));
export const link = (text, page, parameters) => h("a", { href: address(page, parameters) }, text);
export const appLink = (app) => link(app, "applications", { app });
export const hostLink = (host) => (host === "-" ? host : link(host, "overview", { host: host.split(" ")[0] }));
// A route with a wildcard has no single address.
export const siteLink = (url) => (/^https?:\/\/[^*]+$/.test(url) ? h("a", { href: url, target: "_blank", rel: "noreferrer" }, url) : h("span", url));
export const button = (text, onclick, attributes) => h("button", { type: "button", onclick, ...attributes }, text);

// `level` is "good", "busy", "warning", "bad" or "idle".
export const badge = (level, text) => h("span.badge", { class: level }, text);
export const prose = (text) => text.split("`").map((part, i) => (i % 2 ? h("code", part) : part));
export const note = (level, text) => text && h("p.note", { class: level }, prose(text.trim()));
export const empty = (text) => h("p.empty", prose(text));
export const meter = (value, max, label) => h("progress", { value, max: max || 1, "aria-label": label });

export function card(title, content, actions) {
  return h("section.card", h("header", h("h2", title), h("div.actions", actions)), content);
}

export function heading(title, ...details) {
  return h("div.heading", h("h1", { tabindex: -1 }, title), details);
}

// `views` maps each title to a function of the address's parameters. The first one is the default.
export function tabs(page, parameters, kept, views) {
  const titles = Object.keys(views);
  const current = titles.find((title) => title.toLowerCase() === parameters.tab) ?? titles[0];
  const tab = (title) => h("a", {
    href: address(page, { ...kept, tab: title.toLowerCase() }),
    "aria-current": title === current && "page",
  }, title);
  return [h("nav.tabs", { "aria-label": "Views" }, titles.map(tab)), h("div", { key: current }, views[current](parameters))];
}

// Shows the data of a resource, and the reason why it is missing or old.
export function loaded({ data, error, age }, view) {
  const old = data && isFinite(age) ? `\nThis is the state of ${duration(age)} ago.` : "";
  return h("div", error && note("bad", error.message + old), data ? view(data) : !error && h("p.empty.loading", "Loading…"));
}

export function form(submit, ...children) {
  const onsubmit = (event) => {
    event.preventDefault();
    submit(Object.fromEntries(new FormData(event.target)));
  };
  return h("form", { onsubmit }, children);
}

export const field = (label, control) => h("label", h("span", label), control);
export const input = (name, attributes) => h("input", { name, autocomplete: "off", spellcheck: "false", ...attributes });

// `options` are pairs of a value and its text.
export function select(name, options, selected, onchange) {
  const option = ([value, text]) => h("option", { key: value, value, selected: String(value) === String(selected) }, text);
  return h("select", { name, onchange: onchange && ((event) => onchange(event.target.value)) }, options.map(option));
}

export function table(columns, rows, ifEmpty = "") {
  if (rows.length === 0) return empty(ifEmpty);
  const row = (cells) => h("tr", cells.map((cell, i) => h("td", { "data-column": columns[i] }, h("div", cell))));
  return h("table", h("thead", h("tr", columns.map((name) => h("th", { scope: "col" }, name)))), h("tbody", rows.map(row)));
}

// Shows the first items of a long list, and a field that filters them by `textOf`.
export function filtered(name, items, textOf, view, step = 60) {
  const state = hold(`filter ${name}`, () => ({ text: "", limit: step }));
  const change = (values) => redraw(Object.assign(state, values));
  const matches = state.text ? items.filter((item) => textOf(item).toLowerCase().includes(state.text)) : items;
  const oninput = (event) => change({ text: event.target.value.trim().toLowerCase() });
  const hidden = matches.length - state.limit;
  return h("div",
    (items.length > 15 || state.text) && input("filter", { type: "search", placeholder: "Filter", "aria-label": "Filter", oninput }),
    h("div", matches.length === 0 && state.text ? empty("Nothing matches the filter.") : view(matches.slice(0, state.limit))),
    hidden > 0 && button(`Show more (${count(hidden, "item")} left)`, () => change({ limit: state.limit * 3 })));
}

// Shows the table of a kvctl command. `cells` maps a column to a function of its text and its row.
// `added` maps each further column to a function of the row.
export function listing(request, ifEmpty, cells = {}, added = {}) {
  const views = { APPLICATION: appLink, HOST: hostLink, PROBLEM: (text) => note("bad", text), ...cells };
  return loaded(use("table", request, 1500), ({ columns, rows, notes, exit_code }) => {
    const row = (texts) => [...texts.map((text, i) => (views[columns[i]] ?? String)(text, texts)), ...Object.values(added).map((cell) => cell(texts))];
    const view = (shown) => table([...columns, ...Object.keys(added)], shown.map(row), ifEmpty);
    return [filtered(JSON.stringify(request), rows, (texts) => texts.join(" "), view), note(exit_code ? "warning" : "idle", notes)];
  });
}
