// The store's members, its leases, and a live watch.
import { call, stream } from "./api.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { byName, count, duration, moment, number, size, unescaped } from "./format.js";
import { hold, redraw, use } from "./live.js";
import { permitted } from "./permissions.js";
import { keyLink, keysTab, zooKeeperTab } from "./tree.js";
import { badge, button, card, empty, field, form, go, heading, input, link, loaded, meter, note, table, tabs } from "./widgets.js";

const MAX_EVENTS = 200;

function memberRow(member, newest) {
  const { name, endpoint, failure, leader, learner, has_leader, applied, revision, quota, problems } = member;
  if (failure) return [name, badge("bad", "unreachable"), endpoint, "", "", "", failure];
  const role = has_leader ? badge(leader ? "busy" : "good", leader ? "leader" : learner ? "learner" : "follower") : badge("bad", "no leader");
  return [name, role, endpoint, number(newest - applied), number(revision),
    size(member.size) + (quota ? ` of ${size(quota)}` : ""), note("bad", problems.join("\n"))];
}

function membersTab() {
  return h("section.card", loaded(use("members"), ({ members }) => {
    const newest = Math.max(...members.map((member) => member.applied ?? 0));
    return table(["Member", "Role", "Endpoint", "Lag in entries", "Revision", "Size", "Problem"],
      members.sort((a, b) => byName(a.name, b.name)).map((member) => memberRow(member, newest)));
  }));
}

function leaseDetails(lease) {
  if (lease.ttl < 0) return empty("The lease has expired or was revoked.");
  const mayRevoke = permitted("write", lease.keys.map((key) => atob(key))).size === lease.keys.length;
  const revoke = () => ask({
    title: `Revoke lease ${lease.id}?`, verb: "Revoke", isDestructive: true, done: "The lease is revoked.",
    text: `This deletes its ${count(lease.count, "key")}, and ends any lock or session that depends on it.${
      lease.keys.some((key) => atob(key).startsWith("/keelson/")) ? " Keelson itself uses this lease, so a host may count as lost." : ""}`,
    run: () => call("revoke", { id: lease.id }),
  });
  return [
    h("p.spread", `The lease has ${count(lease.count, "key")}, and expires in ${duration(1000 * lease.ttl)}.`,
      mayRevoke && button("Revoke", revoke)),
    table(["Key"], lease.keys.map((key) => [keyLink(atob(key))])),
  ];
}

function leasesTab({ tab, offset = 0, lease }) {
  const row = ({ id, ttl, granted }) => [link(h("code", id), "store", { tab, offset, lease: id }),
    [meter(ttl, granted, "Remaining time"), ` ${duration(1000 * ttl)}`], duration(1000 * granted)];
  const leases = use("leases", { offset });
  const next = leases.data?.next;
  return [
    lease && card(`Lease ${lease}`, loaded(use("lease", { id: lease }), leaseDetails), link("Close", "store", { tab, offset })),
    card(leases.data ? count(leases.data.count, "lease") : "Leases",
      loaded(leases, (data) => table(["Lease", "Expires in", "Time to live"], data.leases.map(row), "There are no leases to show.")),
      [offset > 0 && link("First page", "store", { tab }), next && link("Next page", "store", { tab, offset: next })]),
  ];
}

function startWatch(prefix, signal) {
  const watch = {};
  const row = ({ revision, deleted, key, value, cut }) => [moment(Date.now()), revision,
    deleted ? badge("bad", "delete") : badge("good", "put"), keyLink(atob(key), revision - deleted), h("code", value, cut && "…")];
  const take = ({ count, events }) => {
    const { total = 0, rows = [] } = watch.data ?? {};
    if (count > 0 || !watch.data) redraw();
    watch.data = { total: total + count, rows: [...events.reverse().map(row), ...rows].slice(0, MAX_EVENTS) };
  };
  stream("watch", { prefix: btoa(prefix) }, signal, take).catch((error) => redraw((watch.error = error)));
  return watch;
}

function watchTab({ tab, prefix = "" }) {
  const state = hold("watch form", () => ({ starts: 0 }));
  const watch = hold(`watch ${state.starts} ${prefix}`, (signal) => startWatch(unescaped(prefix), signal));
  const restart = (values) => redraw(state.starts++, go("store", { tab, ...values }));
  const pause = () => redraw((watch.frozen = watch.frozen ? null : watch.data?.rows));
  return h("section.card",
    form(restart, field("Prefix", input("prefix", { initial: prefix, placeholder: "all keys" })),
      h("button", "Watch"), button(watch.frozen ? "Resume" : "Pause", pause)),
    loaded(watch, ({ total, rows }) => [
      h("p.muted", `The watch has seen ${count(total, "change")}.`, total > MAX_EVENTS && ` The newest ${MAX_EVENTS} are shown.`),
      table(["Received", "Revision", "Change", "Key", "Value"], watch.frozen ?? rows),
    ]));
}

export function storePage(parameters) {
  const views = { Members: membersTab, Keys: keysTab, ZooKeeper: zooKeeperTab, Leases: leasesTab, Watch: watchTab };
  return [heading("Store"), tabs("store", parameters, {}, views)];
}
