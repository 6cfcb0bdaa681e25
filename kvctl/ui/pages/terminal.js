// A shell in a container. kvctl emulates the terminal; this page shows its rows and sends the keys.
import { call, stream } from "./api.js";
import { h } from "./dom.js";
import { byName } from "./format.js";
import { taskName } from "./health.js";
import { hold, redraw } from "./live.js";
import { may } from "./permissions.js";
import { button, empty, field, form, input, note, select } from "./widgets.js";

const KEYSYMS = {
  Backspace: 0xff08, Tab: 0xff09, Enter: 0xff0d, Escape: 0xff1b, Home: 0xff50, ArrowLeft: 0xff51, ArrowUp: 0xff52,
  ArrowRight: 0xff53, ArrowDown: 0xff54, PageUp: 0xff55, PageDown: 0xff56, End: 0xff57, Insert: 0xff63, Delete: 0xffff,
  ...Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`F${i + 1}`, 0xffbe + i])),
};
const [CELL_WIDTH, CELL_HEIGHT] = [7.85, 17]; // In pixels, for the font of .terminal.

function windowSize() {
  const clamp = (value, min, max) => Math.min(Math.max(Math.floor(value), min), max);
  const width = document.querySelector("main .card").clientWidth - 56;
  return { rows: clamp((innerHeight - 340) / CELL_HEIGHT, 12, 200), columns: clamp(width / CELL_WIDTH, 20, 500) };
}

class Shell {
  rows = [];
  events = [];

  constructor(request, signal) {
    addEventListener("resize", () => this.send({ scroll: 0 }, windowSize()), { signal });
    stream("terminal", { ...request, ...windowSize() }, signal, (frame) => redraw(Object.assign(this, frame), this.flush()))
      .catch((error) => (this.error = error))
      .finally(() => redraw((this.isClosed = true)));
  }

  send(event, size = this.size) {
    this.size = size;
    this.events.push(event);
    this.flush();
  }

  // One request at a time keeps the keys in order.
  async flush() {
    if (this.isSending || this.isClosed || !this.id || this.events.length === 0) return;
    const request = { id: this.id, events: this.events.splice(0), ...this.size };
    Object.assign(this, { isSending: true, size: null });
    await call("terminal-input", request).catch((error) => (this.error ??= error));
    this.isSending = false;
    this.flush();
  }
}

// Returns nothing for plain text, which arrives as an input event, and for the browser's own keys.
function keyEvent({ key, shiftKey: shift, ctrlKey: control, altKey: alt, metaKey, isComposing }) {
  const isPaste = (control && key.toLowerCase() === "v") || (shift && key === "Insert");
  if (metaKey || isComposing || isPaste || (shift && key === "Tab")) return null;
  if (shift && key.startsWith("Page")) return { scroll: key === "PageUp" ? -10 : 10 };
  if (KEYSYMS[key]) return { symbol: KEYSYMS[key], shift, control, alt };
  const isShortcut = control ? !alt && /^[ -~]$/.test(key) : alt && /^[a-z.]$/.test(key);
  return isShortcut && { symbol: key.charCodeAt(0), control, alt };
}

function keyboard(shell) {
  const sendText = ({ target, isComposing }) => {
    if (isComposing) return;
    shell.send({ text: target.value.replaceAll("\n", "\r") });
    target.value = "";
  };
  const onkeydown = (event) => {
    const key = !shell.isClosed && keyEvent(event);
    if (key) shell.send(key);
    return !key;
  };
  const updated = (element, isNew) => {
    if (!isNew) return;
    element.addEventListener("compositionend", sendText);
    element.focus();
  };
  return h("textarea", { "aria-label": "Terminal", autocapitalize: "off", spellcheck: "false", oninput: sendText, onkeydown, updated });
}

function screen(shell) {
  const run = ([text, color, backgroundColor, bold, underline]) => h("span", {
    style: { color, backgroundColor, fontWeight: bold ? "bold" : "", textDecoration: underline ? "underline" : "" },
  }, text);
  const onclick = ({ currentTarget }) => void (getSelection().isCollapsed && currentTarget.firstChild.focus());
  const onwheel = (event) => {
    event.preventDefault();
    shell.send({ scroll: 3 * Math.sign(event.deltaY) });
  };
  return [
    shell.exited !== undefined ? note("idle", `The shell has exited with code ${shell.exited}.`) : note("bad", shell.error?.message),
    h("div.terminal", { key: shell, onclick, onwheel }, keyboard(shell), shell.rows.map((runs) => h("div", runs.map(run)))),
    h("p.muted", "Shift+Tab leaves the terminal, and Shift+PageUp scrolls back. Leaving this view ends the shell."),
  ];
}

export function terminalTab({ name: app, tasks }) {
  const state = hold(`terminal of ${app}`, () => ({}));
  const containers = tasks.filter((task) => task.running).map((task) => [task.id, taskName(task)]).sort((a, b) => byName(a[1], b[1]));
  const shell = state.request && hold(state.request, (signal) => new Shell(state.request, signal));
  const connect = (values) => redraw((state.request = { app, ...values }), (state.name = new Map(containers).get(values.task)));
  if (!shell && containers.length === 0) return empty("The application has no running container.");
  return h("section.card",
    shell && !shell.isClosed
      ? h("header", h("h2", state.name), button("Disconnect", () => redraw((state.request = null))))
      : form(connect,
        field("Container", select("task", containers, state.task, (task) => (state.task = task))),
        field("User", input("user", { placeholder: "the container's default" })),
        may("exec", app) ? h("button.primary", "Connect") : h("span.muted", "A terminal needs the permission exec.")),
    shell && !shell.isClosed && !new Map(containers).has(state.request.task) && note("bad", "The container has stopped, or its host is lost."),
    shell && screen(shell));
}
