// How the states of containers and applications are shown.
import { h } from "./dom.js";
import { badge } from "./widgets.js";

const TASK_LEVELS = { ready: "good", "not ready": "warning", completed: "idle", stopped: "idle" };
const STEPS = {
  ready: ["good", "ready"], rolling: ["busy", "rolling out"], failed: ["bad", "failed"],
  undoing: ["warning", "rolling back"], undone: ["warning", "rolled back"],
  paused: ["warning", "paused"], stopped: ["idle", "stopped"], orphaned: ["warning", "orphaned"],
};

export const taskLevel = (task) => TASK_LEVELS[task.state] ?? "bad";
export const taskBadge = (task) => badge(taskLevel(task), task.state);
export const taskName = (task) => `${task.service}${task.slot ? ` ${task.slot}` : ""} on ${task.host}`;

export function dots(tasks) {
  const dot = (task) => h("i", { class: taskLevel(task), title: `${taskName(task)}: ${task.state}` });
  const ready = tasks.filter((task) => task.state === "ready").length;
  return h("span.dots", { role: "img", "aria-label": `${ready} of ${tasks.length} ready` }, tasks.map(dot));
}

// Returns the level and its text.
export function appStatus(app) {
  const isDegraded = app.serving < app.expected && ["ready", "undone"].includes(app.step);
  return isDegraded || app.degraded ? ["bad", "degraded"] : STEPS[app.step];
}

export function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    (groups.get(key) ?? groups.set(key, []).get(key)).push(item);
  }
  return groups;
}
