// The keys and ZooKeeper's nodes as trees. Addresses and fields hold keys in their escaped form.
import { h } from "./dom.js";
import { count, escaped, unescaped } from "./format.js";
import { createKey, keyView } from "./key.js";
import { use } from "./live.js";
import { may } from "./permissions.js";
import { address, button, card, empty, field, form, go, input, link, listing, loaded } from "./widgets.js";

const folderOf = (key) => key.slice(0, key.lastIndexOf("/") + 1);
// A permission covers the first key below the prefix, or else perhaps only the selected key.
const mayCreate = (prefix, key) => may("write", `${prefix}\0`) || (key && may("write", key));
const keyAddress = (key) => ({ tab: "keys", prefix: escaped(folderOf(key)), key: escaped(key) });
export const keyLink = (key, at) => link(escaped(key), "store", { ...keyAddress(key), at });

function moveFocus({ key, target, currentTarget }) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[key];
  if (!step) return true;
  const links = [...currentTarget.querySelectorAll("a")];
  links[links.indexOf(target) + step]?.focus();
  return false;
}

function node(text, parameters, { detail, ...attributes } = {}) {
  return h("a", { href: address("store", parameters), ...attributes }, h("span", text), h("small.muted", detail));
}

// Shows one page of the entries below `prefix`, nested in the links to its `ancestors`.
function tree(ancestors, prefix, parameters, entryView) {
  const request = { prefix: btoa(prefix), from: btoa(unescaped(parameters.from ?? "")) };
  const page = loaded(use("keys", request, 2000), ({ entries, next }) => [
    parameters.from && node("First page", { ...parameters, from: "" }, { class: "paging" }),
    entries.length > 0 ? entries.map((entry) => entryView(atob(entry.key), entry.count)) : empty("There is nothing here."),
    next && node("Next page", { ...parameters, from: escaped(atob(next)) }, { class: "paging" }),
  ]);
  // The link that had the focus is gone after a step into its folder.
  const updated = (element) => {
    const hasMoved = element.shownPage !== undefined && element.shownPage !== JSON.stringify(request);
    element.shownPage = JSON.stringify(request);
    if (hasMoved && document.activeElement === document.body) [...element.querySelectorAll("a.open")].at(-1).focus();
  };
  const nested = ancestors.reduceRight((inner, [text, target]) => [node(text, target, { class: "open" }), h("div.level", inner)], page);
  return h("nav.tree", { "aria-label": "Tree", onkeydown: moveFocus, updated }, nested);
}

export function keysTab(parameters) {
  const { tab, from } = parameters;
  const [prefix, key] = [parameters.prefix ?? "", parameters.key ?? ""].map(unescaped);
  const parts = prefix.match(/^\/[^/]*\/|[^/]*\/|[^/]+$/g) ?? [];
  const ancestors = parts.map((part, i) => [
    part.endsWith("/") ? escaped(part) : `names that begin with ${escaped(part)}`, { tab, prefix: escaped(parts.slice(0, i + 1).join("")) }]);
  const entryView = (name, keys) => {
    const text = escaped(name.slice(folderOf(prefix).length) || name);
    if (keys !== undefined) return node(text, { tab, prefix: escaped(name) }, { class: "folder", detail: count(keys, "key") });
    return node(text, { tab, prefix: parameters.prefix, from, key: escaped(name) }, { "aria-current": name === key && "true" });
  };
  const find = ({ prefix }) => go("store", { tab, prefix, key: !prefix.endsWith("/") && prefix });
  return h("div.browser",
    card("Keys", [
      form(find, field("Key or prefix", input("prefix", { initial: parameters.prefix })), h("button", "Go")),
      tree([["all keys", { tab }], ...ancestors], prefix, parameters, entryView),
    ], [
      link("Watch", "store", { tab: "watch", prefix: parameters.prefix }),
      mayCreate(prefix, key) && button("New key", () => createKey(prefix, (created) => go("store", keyAddress(created)))),
    ]),
    h("div", key ? keyView(escaped(key), key, parameters) : empty("Select a key to see its value and its history.")));
}

// proto/keelson/zookeeper_keys.h defines the keys of a node.
export function zooKeeperTab(parameters) {
  const { tab, path = "" } = parameters;
  const root = use("key", { key: btoa("/zookeeper/stat\0"), revision: 0 }, 3000);
  const prefix = `/zookeeper/stat${unescaped(path)}\0`;
  const ancestors = path.split("/").map((name, i, names) => [name || "/", { tab, path: names.slice(0, i + 1).join("/") }]);
  const child = (name) => name && node(name, { tab, path: `${path}/${name}` }, { class: "folder" });
  return loaded(root, ({ revision }) => (!revision
    ? empty("No ZooKeeper client has used this store.")
    : h("div.browser",
      card("Nodes", tree(ancestors, prefix, parameters, (key) => child(escaped(key.slice(prefix.length))))),
      h("div", keyView(path || "/", `/zookeeper/data${unescaped(path || "/")}`, parameters, { isZnode: true }),
        card("Stat", listing({ command: "zk stat", argument: path || "/" }))))));
}
