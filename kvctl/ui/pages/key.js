// One key: its value, its history, and its editor.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { lineDifferences } from "./diff.js";
import { h } from "./dom.js";
import { bytesOf, escaped, moment, size, textOf, unescaped, valueText } from "./format.js";
import { hold, use } from "./live.js";
import { may } from "./permissions.js";
import { button, card, empty, field, input, link, loaded, note, table } from "./widgets.js";

const read = (key, revision) => use("key", { key: btoa(key), revision }, revision ? 60000 : 1000);
const valueField = (label, initial) => field(label, h("textarea", { name: "value", rows: 14, spellcheck: "false", initial }));
const caution = (key) => (key.startsWith("/keelson/") ? "Keelson itself uses this key, and a wrong change can stop applications. " : "");

export function createKey(prefix, created) {
  ask({
    title: "New key", verb: "Create", done: "The key is created.",
    fields: [field("Key", input("key", { required: true, initial: escaped(prefix) })), valueField("Value", "")],
    run: async ({ key, value }) => {
      await call("put", { key: btoa(unescaped(key)), value: btoa(bytesOf(value)), revision: 0 });
      created(unescaped(key));
    },
  });
}

// A text field changes carriage returns, so a value with control characters is edited in escaped form.
function edit(key, bytes, revision = 0) {
  const text = textOf(bytes);
  const isText = text !== null && !/(?![\n\t])\p{Cc}/u.test(text);
  ask({
    title: `Edit ${escaped(key)}`, verb: "Save", done: "The value is saved.",
    text: `${caution(key)}The value is saved only if no other client has changed the key meanwhile.`,
    fields: isText ? valueField("Value", text) : valueField("Value, with \\xNN for each special byte", escaped(bytes).replaceAll("\\x0a", "\n")),
    run: ({ value }) => call("put", { key: btoa(key), value: btoa(isText ? bytesOf(value) : unescaped(value)), revision }),
  });
}

function remove(key, revision) {
  ask({
    title: `Delete ${escaped(key)}?`, verb: "Delete", isDestructive: true, done: "The key is deleted.",
    text: `${caution(key)}\`kvctl history\` shows its values until the next compaction.`,
    run: () => call("delete", { key: btoa(key), revision }),
  });
}

function valueView(key, { value, revision, version, lease }) {
  return hold(`value ${revision} ${key}`, () => [
    h("p.muted", `version ${version} · revision ${revision} · ${size(atob(value).length)}`,
      lease && [" · lease ", link(lease, "store", { tab: "leases", lease })]),
    value ? h("pre.value", { tabindex: 0 }, valueText(atob(value))) : empty("The value is empty."),
  ]);
}

function changeView(key, { value, revision }) {
  const previous = read(key, revision - 1);
  if (previous.error?.message.includes("compacted")) return empty("A compaction has removed the version before this one.");
  return loaded(previous, (before) => hold(`change ${revision} ${key}`, () => (
    lineDifferences(valueText(atob(before.value ?? "")), valueText(atob(value))))));
}

function historyView(key, newest, shown, parameters) {
  const row = ({ version, revision, time, author }) => [
    revision === shown ? h("strong", version) : link(version, "store", { ...parameters, at: revision }), revision, moment(time), author];
  const request = { key: btoa(key), revision: parameters.until ?? newest };
  return loaded(use("versions", request, 60000), ({ versions, next, compacted }) => [
    table(["Version", "Revision", "Time", "Author"], versions.map(row)),
    compacted && empty("A compaction has removed the earlier versions."),
    h("div.actions", parameters.until && link("Newest versions", "store", { ...parameters, until: "" }),
      next && link("Earlier versions", "store", { ...parameters, until: next })),
  ]);
}

// The parameter `at` selects an earlier version. Only ZooKeeper's clients may change a znode.
export function keyView(title, key, parameters, { isZnode } = {}) {
  const current = read(key, 0);
  const selected = parameters.at ? read(key, parameters.at) : current;
  const [newest, shown] = [current.data?.revision, selected.data?.revision];
  const isOld = current.data && shown && shown !== newest;
  const actions = !isZnode && may("write", key) && shown && current.data && [
    button(isOld ? "Restore" : "Edit", () => edit(key, atob(selected.data.value), newest)),
    !isOld && button("Delete", () => remove(key, newest))];
  const missing = isZnode ? "The node has no data." : "The key does not exist. `kvctl history` shows the values of a deleted key.";
  return h("div",
    card(title, [
      isOld && note("idle", newest ? "This is an earlier version." : "The key has been deleted since this version."),
      loaded(selected, (data) => (shown ? valueView(key, data) : empty(missing)))], actions),
    selected.data?.version > 1 && card(`Changes in version ${selected.data.version}`, changeView(key, selected.data)),
    (newest ?? shown) && card("History", historyView(key, newest ?? shown, shown, parameters)));
}
